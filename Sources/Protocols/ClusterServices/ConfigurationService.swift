import EngineKit
import TotemWire
import WireFormat

/// The services CFG and CMAP: an administrator's orders, and comparing the versions of the members' configurations
/// (docs/protocol/totem-services.md#cfg, docs/protocol/totem-services.md#cmap).
package struct ConfigurationService: Sendable {
    private let node: UInt32
    /// `totem.config_version` of this node.
    private var version: UInt64?
    private var newest: UInt64 = 0
    private var hasPeers = false
    private var isFirst = true

    /// The services of `node`, whose configuration has `version`.
    package init(node: UInt32, version: UInt64?) {
        self.node = node
        self.version = version
    }

    /// Starts a new ring. `transitional` are the members that come from this node's previous ring.
    package mutating func initialise(transitional: [UInt32]) {
        hasPeers = !transitional.isEmpty
        newest = version ?? 0
    }

    /// Sends CMAP's synchronisation message.
    package func process(into outbox: inout Outbox) {
        outbox.add(CMAPMulticast(.sync, configurationVersion: version))
    }

    /// Takes the version of a reloaded configuration, and announces it if it has changed.
    package mutating func reconfigure(version new: UInt64?, into outbox: inout Outbox) {
        guard new != version else { return }
        version = new
        outbox.add(CMAPMulticast(.newConfigurationVersion, configurationVersion: new))
    }

    /// Called once every member has sent its version.
    package mutating func activate(into effects: inout ProcessorEffects) {
        guard hasPeers, isFirst else { return }
        isFirst = false
        guard let version, version != 0, newest != version else { return }
        effects.report(.outdatedConfiguration(own: version, newest: newest))
    }

    /// Records another node's configuration version.
    package mutating func receive(_ message: CMAPMulticast, from sender: UInt32) {
        guard sender != node, CMAPMulticast.Reason(rawValue: message.reason) != nil else { return }
        newest = max(newest, message.configurationVersion ?? 0)
    }

    /// Handles a request to kill a node.
    package func receive(_ message: CFGKillNode, from sender: UInt32, into effects: inout ProcessorEffects) {
        guard message.nodeid == node else { return }
        effects.report(.killed(by: sender))
    }

    /// Handles a request to all members.
    package func receive(_ order: ConfigurationOrder, from sender: UInt32, into effects: inout ProcessorEffects) {
        effects.report(.configuration(order, from: sender))
    }
}
