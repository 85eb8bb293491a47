import Configuration
import Reporting
import TotemWire

/// What is known of an upgrade before it begins: the ring as it is, the ring as it is to be, and what runs above it. The checks look at it, and
/// at nothing else.
public struct UpgradePlan: Sendable {
    /// One side of the upgrade.
    struct Side: Sendable {
        /// Its corosync.conf.
        var settings: CorosyncSettings
        /// What all members share.
        var ring: RingSettings
        /// The nodes that the file lists.
        var nodes: [RingNode]
        /// Why some of them cannot be known.
        var reasons: [ConfigurationError]
        /// The key that its packets are sealed with; nil where they are not.
        var key: KeyFile?
    }

    /// The nodes as they are.
    var old: Side
    /// The nodes when they are upgraded.
    var new: Side
    /// What the relay takes from the two files; nil when it does not start with them.
    public private(set) var relay: RelaySettings?
    /// Why the relay does not start with the two files; nil when it does.
    var relayRefusal: ConfigurationError?
    /// Pacemaker's configuration; nil where there is none that may be read.
    var pacemaker: PacemakerCIB?
    /// The version of the Pacemaker that is installed on this host, e.g. `2.1.5`; nil where there is none.
    var installedPacemaker: String?
    /// The node that is to be upgraded first, by name.
    var first: String?

    /// Reads the two files, the key files that they name, and which Pacemaker is installed here. `first` is the node that is to be upgraded
    /// first, by default the one with the highest id. Throws when corosync itself does not take one of the files.
    public init(old: String, new: String, pacemaker: PacemakerCIB?, first: String? = nil) throws(ConfigurationError) {
        try self.init(old: old, new: new, pacemaker: pacemaker, first: first, isRehearsal: false)
    }

    /// The same; with `isRehearsal` no key is read and no resolver asked.
    package init(old: String, new: String, pacemaker: PacemakerCIB?, first: String?, isRehearsal: Bool) throws(ConfigurationError) {
        self.old = try Side(path: old, generation: .corosync2, cib: pacemaker)
        self.new = try Side(path: new, generation: .corosync3, cib: nil)
        do throws(ConfigurationError) {
            relay = try RelaySettings(old: old, new: new, isRehearsal: isRehearsal)
        } catch {
            relayRefusal = error
        }
        self.pacemaker = pacemaker
        self.first = first
        installedPacemaker = PacemakerVersion.installed()
        if let first, !self.old.nodes.contains(where: { $0.name == first }) {
            throw ConfigurationError(ConfigurationPlace(file: old), "has no node \(first)", remedy: "name one as Pacemaker calls it")
        }
    }
}

extension UpgradePlan.Side {
    init(path: String, generation: TotemGeneration, cib: PacemakerCIB?) throws(ConfigurationError) {
        let text = try ConfigurationFile.text(of: path)
        settings = try CorosyncSettings(text: text, file: path, generation: generation)
        ring = try RingSettings(settings)
        reasons = []
        nodes = try settings.ringNodes(cib: cib, reasons: &reasons)
        if settings.transport == "knet", let reason = RingNode.reasonAgainstKnet(nodes) { reasons.append(reason) }
        key = settings.isProtected ? KeyFile(path: settings.keyPath) : nil
    }
}
