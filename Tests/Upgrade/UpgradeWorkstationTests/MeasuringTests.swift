import CmanTools
import EngineKit
import Glibc
import LinuxRuntime
import Reporting
import TestSupport
import Testing
import UpgradeAgent
import UpgradeDriver

@testable import UpgradeWorkstation

/// The scripts that measure a service, in this host's shell.
@Suite struct MeasuringTests {
    private let shell = NodeShell.local

    /// A listening socket on the loopback interface, which does not block.
    private func listen() throws -> (socket: Int32, endpoint: Endpoint) {
        let number = socket(AF_INET, Int32(SOCK_STREAM.rawValue | SOCK_NONBLOCK.rawValue | SOCK_CLOEXEC.rawValue), 0)
        var address = sockaddr_in()
        address.sin_family = sa_family_t(AF_INET)
        address.sin_addr.s_addr = INADDR_LOOPBACK.bigEndian
        var size = socklen_t(MemoryLayout<sockaddr_in>.size)
        let status = withUnsafeMutableBytes(of: &address) { bytes in
            let generic = bytes.assumingMemoryBound(to: sockaddr.self).baseAddress
            return bind(number, generic, size) | Glibc.listen(number, 64) | getsockname(number, generic, &size)
        }
        try #require(status == 0)
        return (number, Endpoint("127.0.0.1", port: address.sin_port.bigEndian))
    }

    /// MySQL counts each connection that ends before the login.
    @Test func aProbeLeavesTheServerNoConnection() throws {
        let (server, endpoint) = try listen()
        defer { close(server) }
        let rounds = try shell.probe([PortTarget(endpoint)], for: 2, from: "here")
        #expect(rounds.count == 5 && rounds.allSatisfy { $0.results == [endpoint: .init(.open, isLocal: true)] })
        // A probe that is not scheduled for 200 ms completes its handshake.
        let accepted = rounds.map { _ in accept(server, nil, nil) }.filter { $0 >= 0 }
        for number in accepted { close(number) }
        #expect(accepted.count < rounds.count)

        let own = try #require(try shell.listeners(mounts: ["/proc"]).first { $0.port == endpoint.port })
        #expect(own.address == "127.0.0.1" && own.program != nil)
        shutdown(server, Int32(SHUT_RDWR))
        #expect(try shell.probe([PortTarget(endpoint)], from: "here").last?.results[endpoint]?.answer == .refused)
    }

    @Test(arguments: [499, 500]) func aSearchThatStopsAtItsLimitSaysSo(directories: Int) throws {
        let folder = try TemporaryFolder()
        for number in 0..<directories { try #require(mkdir("\(folder.path)/\(number)", 0o755) == 0) }
        var storage = ServiceStorage()
        storage.mounts = [folder.path]
        let facts = ServiceFacts(of: storage, answers: try shell.ask(storage.queries))
        #expect(facts.partlySearched == (directories < 500 ? nil : [folder.path]))
    }

    /// The driver refuses such a destination without running ssh.
    @Test(arguments: [false, true]) func aFailedMeasurementOfThePortsFailsThePlan(isWaived: Bool) throws {
        let folder = try TemporaryFolder()
        var request = Planner.Request()
        request.output = "\(folder.path)/plan"
        if isWaived { request.accepted = [.ports] }
        let planner = try Planner(request, version: "test") { _ in }
        planner.plan.hasPacemaker = true
        planner.plan.nodes = [UpgradePlan.Node(name: "oak", destination: "-")]
        planner.site.learn(planner.plan)
        planner.measurePorts(at: [ServiceAddress(of: "web", address: "192.0.2.1")], of: [.init("web", on: ["oak"])])
        #expect(planner.hasFailed == !isWaived)
        #expect(planner.findings.contains { $0.summary.hasPrefix("not measured: the ports") } == !isWaived)
    }

    @Test func aRunningDatabaseIsFoundBeyondTheLimitsOfTheSearch() throws {
        let folder = try TemporaryFolder()
        let data = "\(folder.path)/a/b/c d/[e]"
        _ = try ClusterTool.output(of: "mkdir", ["-p", "\(data)/mysql"], timeout: .seconds(60))
        for name in ["mysql/user.frm", "mysql_upgrade_info"] { try SmallFile.replace("\(data)/\(name)", with: []) }
        var storage = ServiceStorage()
        storage.mounts = [folder.path]
        func found() throws -> [String] {
            var answers = try shell.ask(storage.queries)
            answers[0] = ShellAnswer(listing: "/dev/sdb")
            return ServiceFacts(of: storage, answers: answers).databases.map(\.directory.path)
        }
        #expect(try found() == [])
        let server = try ChildProcess("/bin/sh", ["-c", #"cd "$0" && : > ready && exec cat"#, data], input: .pipe)
        defer { server.closeInput() }
        while access("\(data)/ready", F_OK) != 0, server.exitStatus() == nil { usleep(10_000) }
        #expect(try found() == [data])
    }

    @Test func theFactsOfADatabaseAreRead() throws {
        let folder = try TemporaryFolder()
        let data = "\(folder.path)/it's $(here)"
        _ = try ClusterTool.output(of: "mkdir", ["-p", "\(data)/global"], timeout: .seconds(60))
        let files = ["global/pg_control": "", "PG_VERSION": "8.4\n", "a.conf": "x = 1\n DocumentRoot /www\n"]
        for (name, text) in files { try SmallFile.replace("\(data)/\(name)", with: Array(text.utf8)) }
        var storage = ServiceStorage()
        storage.mounts = [folder.path]
        storage.files = ["\(data)/a.conf", "\(data)/missing.conf"]
        var answers = try shell.ask(storage.queries)
        #expect(
            ServiceFacts(of: storage, answers: answers).gaps == [
                "the file system at \(folder.path) (it is not mounted)"
            ]
        )

        answers[0] = ShellAnswer(listing: "/dev/mapper/vg--a-data\n/dev/dm-1: LABEL=\"db\" UUID=\"1\"")
        let facts = ServiceFacts(of: storage, answers: answers)
        #expect(facts.fileSystems.map(\.volumeGroup) == ["vg-a"] && facts.fileSystems[0].label == "db")
        #expect(facts.databases.map(\.version) == ["8.4"] && facts.databases[0].directory.path == data)
        #expect(facts.databases[0].directory.uid == getuid())
        #expect(facts.settings == ["\(data)/a.conf": " DocumentRoot /www"])
    }
}

extension NodeShell {
    /// This host's `sh`.
    static let local = NodeShell { script, _, timeout in
        var output = AgentOutput()
        let text = (try? ClusterTool.output(of: "sh", ["-c", script], timeout: timeout)) ?? ""
        try? Array(text.utf8).withUnsafeBytes { try output.append($0) }
        return if case .response(let response) = output.next() { response.reply } else { .done }
    }
}
