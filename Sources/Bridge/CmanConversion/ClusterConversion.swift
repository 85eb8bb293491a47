import BridgeConfiguration
import Configuration
import Reporting

/// The corosync and Pacemaker configuration for a cluster.conf (docs/upgrade/convert-cluster-conf.md). It does no I/O
/// and resolves no names.
package struct ClusterConversion: Sendable {
    package enum File: String, CaseIterable, Sendable {
        case corosyncConf = "corosync.conf"
        case cib = "cib.xml"
        case commands = "pcs-commands.sh"
        case bridge = "bridge.yaml"

        var hasPasswords: Bool { self == .cib || self == .commands }
    }

    package let files: [File: String]
    /// In the order of cluster.conf.
    package let services: [ConvertedService]
    /// What was converted, changed and left out, and what remains to do. It contains no password.
    package let report: String

    /// Whether `text` is XML, and so cannot be a corosync.conf.
    package static func applies(to text: String) -> Bool { text.unicodeScalars.first { !isPadding($0) } == "<" }

    /// `file` is used in messages, and `absolutePath` in bridge.yaml. The error lists all obstacles.
    package init(
        text original: String,
        file: String,
        absolutePath: String? = nil,
        bridge: BridgeRequest = BridgeRequest()
    ) throws(ConfigurationError) {
        let text = Self.withoutDeclaration(original)
        let log = ConversionLog(file: file)
        let root = try ConfElementReader.root(of: text, log: log)
        let conf = try ClusterConf(text: text, file: file, isOnTotem: true)
        bridge.check(against: conf, log: log)
        let ring = RingTranslation(conf: conf, root: root, log: log)
        var cib = PacemakerConfiguration(nodes: ring.nodes(bridge: bridge))
        let bridgeObstacle = BridgeFileWriter.obstacle(in: text, file: file)
        let isBridged = bridgeObstacle == nil && !bridge.newAddresses.isEmpty
        let corosyncConf = ring.corosyncConf(nodes: cib.nodes, isBridged: isBridged)
        if isBridged {
            cib.legacyNodes = bridge.legacyNodes(among: cib.nodes, expectedVotes: conf.expectedVotes)
            for node in cib.legacyNodes { cib.add(.banAll(node: node.name), named: node.exclusion.banID) }
        }
        let sources = ServiceReader.services(of: root, nodes: cib.nodes.map(\.name), log: log)
        services = ServiceTranslation.add(sources, to: &cib, log: log)
        let hasSharedData = sources.flatMap(\.tree.flattened).contains(where: \.type.holdsData)
        FencingTranslation.add(conf, root: root, hasSharedData: hasSharedData, to: &cib, log: log)
        try log.throwRefusals()
        try ring.validate(corosyncConf)

        root.reportUnread(to: log)
        ConversionSummary(cib: cib, services: services, bridgeObstacle: bridgeObstacle, log: log).write()
        report = log.report
        var files = [
            File.corosyncConf: corosyncConf, .cib: CIBWriter.text(of: cib), .commands: PcsWriter.text(of: cib),
        ]
        if cib.isBridged {
            files[.bridge] = BridgeFileWriter.text(of: conf, at: absolutePath ?? file, bridge: bridge, cib: cib)
        }
        self.files = files
    }

    /// A pasted file often has blanks before its XML declaration, which XML forbids. The text is already decoded, so
    /// the declaration is not needed. Line numbers stay as they are.
    static func withoutDeclaration(_ text: String) -> String {
        let scalars = text.unicodeScalars
        guard scalars.drop(while: isPadding).starts(with: "<?xml ".unicodeScalars),
            let end = scalars.firstIndex(of: ">")
        else { return text }
        return String(scalars[..<end].filter { $0 == "\n" || $0 == "\r" }) + String(scalars[end...].dropFirst())
    }

    private static func isPadding(_ scalar: Unicode.Scalar) -> Bool {
        " \t\r\n\u{FEFF}".unicodeScalars.contains(scalar)
    }
}
