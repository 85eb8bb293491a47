import ArgumentParser
import RecorderProgram
import Reporting

/// `ringbridge record`: a flight recorder for any corosync cluster.
struct RecordCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "record",
        abstract: "Save a cluster's packets around each membership change.",
        discussion: """
            Captures the cluster's traffic into a ring buffer in memory. When the local corosync reports a new ring or \
            a change of quorum, or stops or hangs, the buffer and what follows are saved as a pcapng file for \
            `ringbridge analyze`. SIGUSR1 saves it too. Logs to standard error. Exit status: 0 it was stopped, 1 the \
            capture failed, 2 an option, the interface or the directory cannot be used. See \
            \(Documentation.path("docs/analysis/recording.md")).

            Files:
              /etc/corosync/corosync.conf     the ports that are captured
              /var/lib/ringbridge/recordings  the recordings

            Examples:
              systemctl enable --now ringbridge-recorder
              ringbridge record -i eth0 --memory 256 --directory /var/tmp/recordings
            """
    )

    private static let defaults = RecorderSettings()

    @Option(name: .customShort("i"), help: ArgumentHelp("The interface to capture on.", valueName: "interface"))
    var interface = defaults.interface

    @Option(
        name: .customShort("f"),
        help: ArgumentHelp(
            "Which packets to keep, as in pcap-filter(7). By default those of the cluster's ports.",
            valueName: "filter"
        )
    )
    var filter: String?

    @Option(
        name: .customShort("s"),
        help: ArgumentHelp("Keep only this many bytes of each packet; 0 keeps all.", valueName: "length")
    )
    var snapLength = defaults.snapLength

    @Option(help: ArgumentHelp("The corosync.conf with the cluster's ports.", valueName: "file"), completion: .file())
    var config: String?

    @Option(help: ArgumentHelp("Where to save the recordings.", valueName: "directory"), completion: .directory)
    var directory: String?

    @Option(help: ArgumentHelp("The size of the ring buffer, in MiB.", valueName: "size"))
    var memory = defaults.mebibytes

    @Option(help: ArgumentHelp("How many recordings to keep; the oldest is removed.", valueName: "count"))
    var files = defaults.files

    @Option(help: ArgumentHelp("How long a recording continues after the last change.", valueName: "seconds"))
    var after = defaults.secondsAfter

    func validate() throws {
        for (name, value, range) in [
            ("-s", snapLength, 0...262_144), ("--memory", memory, 2...4096), ("--files", files, 1...10_000),
            ("--after", after, 0...3600),
        ] where !range.contains(value) {
            throw ValidationError("\(name) is \(value), but must be from \(range.lowerBound) to \(range.upperBound)")
        }
        if filter != nil, config != nil {
            throw ValidationError("-f replaces the ports of --config: give only one of them")
        }
    }

    func run() throws {
        var settings = RecorderSettings()
        settings.interface = interface
        settings.filter = filter
        settings.snapLength = snapLength
        settings.configuration = config
        settings.directory = directory
        settings.mebibytes = memory
        settings.files = files
        settings.secondsAfter = after
        throw ExitCode(try RecorderProcess.run(settings))
    }
}
