import Configuration
import RelayConfiguration
import RelayStatusAPI
import RingRelay
import TotemWire

/// Identifies the files to which a completion record belongs.
extension CompletionRecord.Upgrade {
    init(old: CorosyncConf?, new: CorosyncConf) {
        func wire(_ conf: CorosyncConf) -> String { "\(conf.transport.rawValue) \(conf.port)" }
        self.init(cluster: new.clusterName, old: old.map(wire), new: wire(new), nodes: new.nodes.map(\.address))
    }

    init(_ inputs: RelayInputs) throws(ConfigurationError) {
        self.init(
            old: try CorosyncConf(text: inputs.old.text, file: inputs.old.path, generation: .corosync2),
            new: try CorosyncConf(text: inputs.new.text, file: inputs.new.path)
        )
    }
}

extension CompletionRecord {
    /// Whether the upgrade of these two files has been committed. They need no longer be valid for a relay, and `old`
    /// may be gone.
    static func isCommitted(old: String, new: String) -> Bool {
        guard let conf = try? CorosyncConf(contentsOf: new) else { return false }
        let upgrade = Upgrade(old: try? CorosyncConf(contentsOf: old, generation: .corosync2), new: conf)
        return (try? latest(of: upgrade))?.completion.phase == .committed
    }
}
