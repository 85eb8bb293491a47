import ArgumentParser
import Compat
import Fixtures
import FoundationEssentials
import Reporting

struct FixturesRecordCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "record",
        abstract: "Record a fixture again with another build of corosync, and verify the recording.",
        discussion: """
            Runs the fixture's corosync.conf and scenario.txt in namespaces, and compares the new capture with the \
            stored one. The library is not changed. Needs root, iproute2 and nftables. Exit status: 0 the recording \
            passes, 1 it does not or the build refuses the configuration, 2 the arguments cannot be used or the \
            laboratory failed.

            Example:
              ringbridge fixtures record 3.1.7-knet-loss --build /opt/new
            """
    )

    @OptionGroup var options: LibraryOptions

    @Argument(help: "The fixture, by name or by a part of it.")
    var name: String

    @Option(help: ArgumentHelp("An install prefix, or a root directory such as /."), completion: .directory)
    var build: String

    @Option(
        help: ArgumentHelp(
            "A new or empty directory for the capture and the logs; recording-<Unix time> by default.",
            valueName: "directory"
        ),
        completion: .directory
    )
    var output: String?

    @Flag(help: "Encrypt a scenario over knet. That is automatic if the build refuses to run without encryption.")
    var encrypted = false

    func run() throws {
        let matches = try options.catalogueForReading().fixtures(matching: [name])
        let fixture = try Fixture.one(of: matches, named: [name], for: "`fixtures record`")
        let recording = try FixtureRecording(of: fixture)
        let directory = output ?? "recording-\(Int(Date().timeIntervalSince1970))"
        let result: FixtureResult
        do {
            let new = try Build(name: "new", location: build)
            let recorded = try recording.run(with: new, encrypts: encrypted, program: .running, output: directory) {
                StandardError.report($0.visible)
            }
            result = FixtureVerifier().verify(recorded)
        } catch let failure as FixtureRecording.BuildFailure where failure.isRefusal {
            print("REFUSED \(fixture.name)  nothing was tested: \(failure.reason)".visible)
            throw ExitCode(1)
        } catch let failure as FixtureRecording.BuildFailure {
            result = FixtureResult(fixture: fixture.name, checks: [CheckResult("scenario", .failed(failure.reason))])
        }
        StandardError.report("written: \(directory)/capture.pcap, authkey and the nodes' logs")
        print(result.line.visible)
        if !result.failures.isEmpty { throw ExitCode(1) }
    }
}
