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
        case agents = "install-agents.sh"

        var hasPasswords: Bool { self == .cib || self == .commands || self == .agents }
    }

    /// The meta attribute of a clone that has no storage itself, but must start and stop with GFS2 and lvmlockd.
    package static let storageMark = "rgmanager-storage"

    /// Only corosync.conf if Pacemaker already manages the cluster.
    package let files: [File: String]
    /// In the order of cluster.conf.
    package let services: [ConvertedService]
    /// What was converted, changed and left out, and what remains to do. It contains no password.
    package let report: String
    /// The first section of the report.
    package let differences: [Finding]
    /// The tasks of the report that `ringbridge upgrade` neither does nor checks.
    package let uncheckedTasks: [String]

    /// Whether `text` is XML, and so cannot be a corosync.conf.
    package static func applies(to text: String) -> Bool { text.unicodeScalars.first { !isPadding($0) } == "<" }

    /// `file` is used in messages, and `absolutePath` in bridge.yaml. The error lists all obstacles.
    package init(
        text: String,
        file: String,
        absolutePath: String? = nil,
        bridge: BridgeRequest = BridgeRequest(),
        request: ConversionRequest = ConversionRequest()
    ) throws(ConfigurationError) {
        let source = try SourceElement(parsingPasted: Array(text.utf8), as: .utf8, file: file)
        let log = ConversionLog(file: file)
        let elements = try ConfElements(source, log: log)
        let root = elements.root
        let conf = try ClusterConf(source, file: file, isOnTotem: true)
        bridge.check(against: conf, log: log)
        request.check(against: conf, log: log)
        let disk = QuorumDisk(in: root, log: log)
        let ring = RingTranslation(
            conf: conf,
            root: root,
            disk: disk,
            device: request.quorumDevice,
            runningTimers: request.timers,
            log: log
        )
        var cib = PacemakerConfiguration(nodes: ring.nodes(bridge: bridge))
        if conf.isFencedByPacemaker, conf.services.all.isEmpty {
            files = [.corosyncConf: try PacemakerOnCman.corosyncConf(from: ring, nodes: cib.nodes, request: request)]
            services = []
            report = log.report(withManualSteps: true)
            differences = log.differences
            uncheckedTasks = log.uncheckedTasks
            return
        }
        let bridgeObstacle = BridgeFileWriter.obstacle(in: source, file: file)
        let isBridged = bridgeObstacle == nil && !bridge.newAddresses.isEmpty
        if isBridged {
            cib.legacyNodes = bridge.legacyNodes(among: cib.nodes, expectedVotes: conf.expectedVotes)
            for node in cib.legacyNodes { cib.add(.banAll(node: node.name), named: node.exclusion.banID) }
        }
        let sources = ConvertibleServices.all(of: conf, in: elements, log: log)
        try OutputSize.check(sources, log: log)
        let names = cib.nodes.map(\.name)
        var storage = StorageTranslation(of: conf.name, services: sources, request: request, nodes: names, log: log)
        let corosyncConf = ring.corosyncConf(of: storage.clusterName, nodes: cib.nodes, isBridged: isBridged)
        let groups = GroupTranslation(
            services: sources,
            nodes: names,
            storage: storage,
            request: request,
            log: log
        )
        services = ServiceTranslation.add(
            sources,
            as: groups,
            request: request,
            to: &cib,
            log: log
        )
        let fencing = FencingTranslation.Circumstances(
            services: sources,
            lostTieBreaker: ring.hasLostTieBreaker ? disk : nil
        )
        FencingTranslation.add(request.fencing ?? conf, replacing: conf, root: root, fencing, to: &cib, log: log)
        // These come last, so that they take no id that an earlier release gave to something else.
        storage.add(to: &cib)
        disk?.addHeuristics(to: &cib, hasDevice: request.quorumDevice != nil)
        SafeguardTranslation.add(to: &cib, hasQuorumDevice: request.quorumDevice != nil, log: log)
        try log.throwRefusals()
        try OutputSize.check(cib, log: log)
        try ring.validate(corosyncConf)

        root.reportUnread(to: log)
        let agents = AgentInstaller.text(for: cib, root: source)
        ConversionSummary(
            cib: cib,
            services: services,
            bridgeObstacle: bridgeObstacle,
            canBridgeFence: BridgeFileWriter.canFence(conf),
            hasInstaller: agents != nil,
            isDriven: request.isDriven,
            log: log
        ).write()
        report = log.report(withManualSteps: !request.isDriven)
        differences = log.differences
        uncheckedTasks = log.uncheckedTasks
        var files = [
            File.corosyncConf: corosyncConf, .cib: CIBWriter.text(of: cib), .commands: PcsWriter.text(of: cib),
        ]
        files[.agents] = agents
        if cib.isBridged {
            files[.bridge] = BridgeFileWriter.text(of: conf, at: absolutePath ?? file, bridge: bridge)
        }
        try OutputSize.check(bytes: files.values.reduce(0) { $0 + $1.utf8.count }, log: log)
        self.files = files
    }

    private static func isPadding(_ scalar: Unicode.Scalar) -> Bool {
        " \t\r\n\u{FEFF}".unicodeScalars.contains(scalar)
    }
}
