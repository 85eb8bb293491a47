import Configuration
import PacemakerPreflight
import Reporting
import TotemWire

/// The major versions of corosync that allow a rolling upgrade.
package enum CorosyncMajor: Int, Sendable, CaseIterable {
    case two = 2
    case three = 3
}

/// Which corosync the old nodes run, as far as their files show it. The same corosync.conf can mean multicast with
/// encryption to corosync 2, and knet without encryption to corosync 3.
package struct OldRing: Sendable {
    private struct Sign {
        var major: CorosyncMajor
        /// Completes "because".
        var text: String
    }

    private static let subject = "corosync"
    private static let override = "if the nodes run corosync 3, pass --corosync 3"

    /// Nil if there is no sign, or if the signs contradict each other.
    package let major: CorosyncMajor?
    private let signs: [Sign]
    private let isStated: Bool
    /// Whether a file that stays on the nodes is judged as corosync 3 reads it. If it contradicts the CIB of such a
    /// cluster, somebody has probably edited it since the daemons started.
    let isReadByCorosync3: Bool
    /// Its corosync.conf as corosync 2 and the relay read it; nil without that file.
    let conf: CorosyncConf?
    /// The text of that file.
    let text: String?

    /// `stated` is the value of `--corosync`. Throws if the syntax of the file is broken.
    package init(_ file: (text: String, path: String)?, cib: PacemakerCIB?, stated: CorosyncMajor?)
        throws(ConfigurationError)
    {
        text = file?.text
        conf = try file.map { file throws(ConfigurationError) in
            try CorosyncConf(tolerating: file.text, file: file.path, generation: .corosync2, knownIDs: [:])
        }
        let signs = (conf.map(Self.signs) ?? []) + (cib.flatMap(Self.sign).map { [$0] } ?? [])
        self.signs = signs
        isStated = stated != nil
        major = stated ?? (Set(signs.map(\.major)).count == 1 ? signs[0].major : nil)
        let suggestsCorosync3 = conf.flatMap(Self.transport) == .knet || cib.flatMap(Self.sign)?.major == .three
        isReadByCorosync3 = major == .three || major == nil && suggestsCorosync3
    }

    /// Whether the files show that the ring runs over knet.
    package var usesKnet: Bool { major == .three && conf != nil && (transport == nil || transport == .knet) }

    /// Nil if the file leaves it to the default, or names none that Ringbridge knows.
    var transport: CorosyncConf.Transport? { conf.flatMap(Self.transport) }

    /// What the nodes' own daemon would not start with. If its version is unknown, both versions must refuse a line.
    var refusals: [ConfigurationError] {
        guard let conf, let text else { return [] }
        let own = try? CorosyncConf(tolerating: text, file: conf.file.file, generation: .corosync3, knownIDs: [:])
        switch major {
        case .two: return conf.refusals
        case .three: return own?.refusals ?? []
        case nil:
            return conf.refusals.filter { refusal in own?.refusals.contains { $0.place == refusal.place } != false }
        }
    }

    /// What the signs decide, or that they do not; nil if the administrator has decided.
    var finding: Finding? {
        guard !isStated else { return nil }
        guard let major else {
            return Finding(
                // The default transport is what differs most.
                transport == .udp || transport == .udpu ? .notice : .warning,
                about: Self.subject,
                "not checked: whether the nodes run corosync 2 or 3, because \(doubt); corosync 2 is assumed",
                remedy: Self.override + ", and otherwise --corosync 2"
            ).omitting(.unchecked("corosync's version"))
        }
        return .ok("the nodes run corosync \(major.rawValue), because \(signs[0].text)", about: Self.subject)
    }

    /// Why `convert` must not read the file as corosync 2 would, or why it could not decide that the ring uses knet.
    var obstacleToConversion: ConfigurationError? {
        guard let conf else { return nil }
        if major == nil, transport == .knet {
            let problem = "it is unknown whether the nodes use knet, because \(doubt)"
            return ConfigurationError(conf.file, problem, remedy: Self.override)
        }
        return misreadDefaults.first { $0.severity == .critical }.map {
            ConfigurationError(conf.place, $0.summary, remedy: $0.remedy ?? "")
        }
    }

    /// What `convert` says if the files do not decide.
    var assumption: String? {
        major == nil ? "the nodes run corosync 2, although \(doubt); \(Self.override)" : nil
    }

    /// The settings to which the relay would give corosync 2's default, although the nodes have that of corosync 3.
    var misreadDefaults: [Finding] {
        guard major == .three, !usesKnet, let conf else { return [] }
        var findings: [Finding] = []
        if conf["totem.secauth"] == nil, conf.protection != nil {
            let summary = "corosync 3 does not encrypt udp or udpu, but without secauth the relay would"
            let remedy = "convert a copy that has secauth: off; if the nodes run corosync 2, pass --corosync 2"
            findings.append(.fail(conf.place, summary, remedy: remedy))
        }
        if conf["totem.token"] == nil {
            let summary = "without token, the relay assumes 1000 ms, but corosync 3.1 has 3000 ms"
            findings.append(.warn(conf.place, summary, remedy: "convert a copy of the file that has token: 3000"))
        }
        return findings.map { $0.about(Self.subject) }
    }

    /// Why the relay has nothing to do; nil unless the ring runs over knet.
    var refusal: ConfigurationError? {
        guard usesKnet, let conf else { return nil }
        let remedy = "upgrade the nodes one at a time with this file; if they run corosync 2, pass --corosync 2"
        return ConfigurationError(conf.file, "the cluster uses knet, and needs no relay", remedy: remedy)
    }

    private var doubt: String {
        let sides = CorosyncMajor.allCases.compactMap { major in signs.first { $0.major == major } }
        guard sides.count > 1 else { return "neither corosync.conf nor a CIB with dc-version shows their version" }
        return "the files contradict each other (\(sides[0].text), but \(sides[1].text))"
    }

    private static func transport(of conf: CorosyncConf) -> CorosyncConf.Transport? {
        conf["totem.transport"].flatMap { CorosyncConf.Transport(rawValue: $0.value) }
    }

    private static func sign(in cib: PacemakerCIB) -> Sign? {
        guard let version = cib.version, let major = cib.corosyncMajor.flatMap(CorosyncMajor.init) else { return nil }
        return Sign(major: major, text: "dc-version is \(version)")
    }

    private static func signs(in conf: CorosyncConf) -> [Sign] {
        let obstacles = obstaclesToCorosync3(in: conf).map { Sign(major: .two, text: "corosync.conf has \($0)") }
        return obstacles + linesOfCorosync3(in: conf).map { Sign(major: .three, text: "corosync.conf has \($0.line)") }
    }

    /// What corosync 3 does not start with.
    private static func obstaclesToCorosync3(in conf: CorosyncConf) -> [String] {
        guard !conf.nodeSections.isEmpty else { return ["no nodelist"] }
        guard let transport = conf["totem.transport"] else {
            let ids = conf.nodeSections.map { $0.value("nodeid").flatMap { UInt32($0.value) } ?? 0 }
            let suitKnet = ids.allSatisfy { (1...KnetSettings.largestNodeID).contains($0) }
            return suitKnet ? [] : ["no transport, and a node without an id that knet accepts"]
        }
        guard Self.transport(of: conf) != .knet else { return [] }
        guard Self.transport(of: conf) != nil else { return [transport.line] }
        let protection = ["secauth", "crypto_cipher", "crypto_hash"].compactMap { conf["totem.\($0)"] }
        let entries =
            protection.filter { !["none", "off"].contains($0.value) }
            + conf.nodeSections.compactMap { $0.value("ring1_addr") }
        return entries.map { "\($0.key) with \(transport.line)" }
    }

    /// What only corosync 3 reads, or only its tools write.
    private static func linesOfCorosync3(in conf: CorosyncConf) -> [CorosyncConf.Entry] {
        let totem = conf.root.sections.filter { $0.name == "totem" }
        let keys = (totem + totem.flatMap(\.sections)).flatMap(\.entries).filter {
            $0.key.hasPrefix("knet_") || ["linknumber", "link_mode", "cluster_uuid"].contains($0.key)
        }
        // corosync 2 has two rings at most, and always the first.
        let links = conf.nodeSections.prefix(1).flatMap { node in
            let numbers = node.value("ring0_addr") == nil ? 1..<8 : 2..<8
            return numbers.compactMap { node.value("ring\($0)_addr") }
        }
        let settings = keys + links
        guard let line = conf["totem.transport"], transport(of: conf) == .knet else { return settings }
        return [line] + settings
    }
}
