import Configuration
import RelayConfiguration
import Reporting
import RingRelay

/// A running relay's reaction to an edit of its files (docs/upgrade/relay.md#configuration-changes).
struct RelayReload: Equatable {
    /// The settings that apply from now on.
    private(set) var saved: SavedRelay
    private(set) var settings: RelaySettings
    /// Whether the relay must restart to apply them.
    private(set) var restarts = false
    /// Why the edit cannot be applied.
    private(set) var problem: String?

    /// `ring` is nil if no corosync runs beside the relay. `running` is what the guard has read from that corosync.
    init(
        _ edit: RelayFileWatch.Edit?,
        of setup: RelaySetup,
        ring: RingWatch.State?,
        running: SavedRelay.Timeouts? = nil
    ) {
        saved = setup.saved
        settings = setup.settings
        if ring != nil, let running { saved.timeouts.include(running: running) }
        switch edit {
        case nil:
            // The next daemon starts with the values in the files.
            if ring == nil { saved = SavedRelay(saved.inputs, settings, node: saved.node) }
            problem = settings.difference.map { Self.refusal("\($0)") }
        case .unusable(let reason, let timeouts):
            if let timeouts { saved.timeouts.include(timeouts) }
            problem = Self.refusal(reason)
        case .usable(let inputs, let new):
            let edited = SavedRelay(inputs, new, node: saved.node)
            saved.timeouts.include(edited.timeouts)
            problem = new.difference.map { Self.refusal("\($0)") }
            guard let ring else {
                if problem == nil {
                    saved = edited
                    settings = new
                    restarts = true
                }
                return
            }
            // If the files differ in `token_coefficient`, every added or removed node makes the timeouts differ.
            // The nodelist must be followed anyway.
            if let obstacle = Self.obstacle(from: setup, to: new, ring) {
                problem = obstacle
            } else {
                saved.inputs = inputs
                settings = new
                restarts = new.nodes != setup.settings.nodes
            }
        }
    }

    private static func refusal(_ reason: String) -> String {
        "the configuration has changed, and the relay would not start with it after a reboot: \(reason)"
    }

    private static func obstacle(from setup: RelaySetup, to new: RelaySettings, _ ring: RingWatch.State) -> String? {
        let old = setup.settings
        let removed = old.nodes.filter { node in !new.nodes.contains { $0.id == node.id } }
        let hasMoved = old.nodes.contains { node in
            new.nodes.contains { $0.id == node.id && ($0.addresses != node.addresses || $0.links != node.links) }
        }
        let differences = [
            (
                "a port or transport",
                old.oldNetworks != new.oldNetworks || old.newPorts != new.newPorts
                    || (old.knet == nil) != (new.knet == nil)
            ),
            ("a key or cipher", old.oldSecurity != new.oldSecurity || old.newSecurity != new.newSecurity),
            ("the address of a node", hasMoved), ("the entry of this node", removed.contains(setup.node)),
        ]
        if let (what, _) = differences.first(where: \.1) {
            return
                """
                \(what) has changed in the configuration, which the relay applies only while corosync is stopped: \
                undo the change
                """
        }
        guard ring != .withoutToken, let member = removed.first(where: { ring.members?.contains($0.id) ?? true }) else {
            return nil
        }
        return ring.members == nil
            ? """
            \(member.name.visible) has been removed from the nodelist, \
            and the relay does not know whether it has left the ring: restart corosync on this node
            """
            : "\(member.name.visible) has been removed from the nodelist, but is still in the ring: stop corosync there"
    }
}
