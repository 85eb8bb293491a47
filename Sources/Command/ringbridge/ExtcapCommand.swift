import ArgumentParser
import Captures
import Dissection
import Glibc
import Reporting
import TotemSecurity

/// `ringbridge extcap`: capture interfaces for Wireshark that show only cluster packets.
///
/// Wireshark runs each program in its extcap directory without a subcommand, and parses the output (extcap(4)).
struct ExtcapCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "extcap",
        abstract: "Provide Wireshark with capture interfaces that show only cluster traffic.",
        discussion: """
            Wireshark runs this command through a link to ringbridge in its extcap directory, which `tshark -G \
            folders` shows. See \(Documentation.path("docs/analysis/wireshark.md")).
            """
    )

    @Flag(name: .customLong("extcap-interfaces"), help: "List the interfaces.")
    var listsInterfaces = false

    @Flag(name: .customLong("extcap-dlts"), help: "List the link-layer types of the interface.")
    var listsLinkTypes = false

    @Flag(name: .customLong("extcap-config"), help: "List the options of the interface.")
    var listsOptions = false

    @Flag(name: .customLong("capture"), help: "Capture until SIGINT or SIGTERM.")
    var captures = false

    @Option(name: .customLong("extcap-interface"), help: ArgumentHelp("The interface.", valueName: "interface"))
    var interface: String?

    @Option(name: .customLong("extcap-version"), help: ArgumentHelp("The version of Wireshark.", valueName: "version"))
    var wiresharkVersion: String?

    @Option(
        name: .customLong("extcap-capture-filter"),
        help: ArgumentHelp("The capture filter, as in pcap-filter(7); by default cluster traffic.", valueName: "filter")
    )
    var filter: String?

    @Option(
        name: .customLong("fifo"),
        help: ArgumentHelp("Write the packets here.", valueName: "file"),
        completion: .file()
    )
    var output: String?

    @OptionGroup(title: "Keys")
    var keys: KeyOptions

    /// Distinguishes our interfaces from Wireshark's own.
    private static let prefix = "ringbridge-"

    /// Prepends this command's name if `arguments` come from Wireshark.
    static func named(_ arguments: [String]) -> [String] {
        guard let first = arguments.first, first.hasPrefix("--extcap-") || first == "--capture" else {
            return arguments
        }
        return [configuration.commandName ?? ""] + arguments
    }

    func run() throws {
        if listsInterfaces { return try listInterfaces() }
        guard let interface else {
            throw ValidationError("--extcap-interface is missing; --extcap-interfaces lists the interfaces")
        }
        guard interface.hasPrefix(Self.prefix) else {
            throw ValidationError("there is no interface \(interface); --extcap-interfaces lists the interfaces")
        }
        let device = String(interface.dropFirst(Self.prefix.count))
        if listsLinkTypes { return try printLinkType(of: device) }
        if listsOptions { return listOptions() }
        // Wireshark validates a filter by a call without --capture. Accept it here: the capture reports any error.
        guard captures else { return }
        guard let output else { throw ValidationError("--fifo is missing: name the pipe to write the packets to") }
        try capture(device, to: output)
    }

    private func listInterfaces() throws {
        print("extcap {version=\(Version.number)}{help=https://wiki.wireshark.org/CaptureSetup}")
        for interface in try LiveCapture.interfaces()
        where interface.name == "any" || if_nametoindex(interface.name) != 0 {
            print(
                """
                interface {value=\(Self.prefix)\(interface.name)}{display=Ringbridge: \
                cluster packets of \(interface.name)}
                """
            )
        }
    }

    private func printLinkType(of device: String) throws {
        var options = LiveCapture.Options()
        options.isPromiscuous = false
        let capture = try LiveCapture(interface: device, options: options, stop: StopSignals())
        let (number, name, text) = Self.description(of: capture.interfaces[0].linkType)
        print("dlt {number=\(number)}{name=\(name)}{display=\(text)}")
    }

    /// Number and name in libpcap, and the label in Wireshark (pcap-linktype(7)).
    private static func description(of linkType: LinkType) -> (number: Int32, name: String, text: String) {
        switch linkType {
        case .ethernet: (1, "EN10MB", "Ethernet")
        case .rawIP: (12, "RAW", "Raw IP")
        case .linuxCooked: (113, "LINUX_SLL", "Linux cooked v1")
        case .linuxCooked2: (276, "LINUX_SLL2", "Linux cooked v2")
        case .loopback: (0, "NULL", "BSD loopback")
        case .openBSDLoopback: (108, "LOOP", "OpenBSD loopback")
        case .unsupported(let number): (number, "DLT\(number)", "Link type \(number)")
        }
    }

    private func listOptions() {
        print(
            """
            arg {number=0}{call=--key}{display=Key file}{tooltip=The authkey of the cluster. Packets are decrypted with it.}\
            {type=fileselect}{mustexist=true}{group=Keys}
            arg {number=1}{call=--cluster}{display=Cluster name}{tooltip=For a cman cluster that has no key file}{type=string}{group=Keys}
            """
        )
    }

    private func capture(_ device: String, to output: String) throws {
        let keys = try keys.load()
        var options = LiveCapture.Options()
        if let filter, !filter.isEmpty { options.filter = CaptureFilter(filter) }
        let capture = try LiveCapture(interface: device, options: options, stop: StopSignals())
        let writer = try CaptureWriter(path: output, linkType: capture.interfaces[0].linkType)
        var dissector = PacketDissector(source: capture, keys: keys)
        dissector.interest = keys.isEmpty ? .message : DecryptedFrames.interest
        var frames = DecryptedFrames()
        let dissection = Dissection()
        while let packet = try capture.next() {
            dissector.dissect(packet, into: dissection)
            // With a filter from the user, keep every packet that it matches.
            if filter?.isEmpty != false, dissection.isUnrelatedTraffic { continue }
            try frames.withFrame(for: packet, dissection) { try writer.write($0) }
        }
    }
}

extension Dissection {
    /// Whether it is a whole datagram on a cluster's port, but of no cluster protocol.
    fileprivate var isUnrelatedTraffic: Bool {
        content.kind == .datagram && dialect == nil && message.description == "unknown"
    }
}
