import TotemNode
import WireFormat

extension ProcessorRefusal: CustomStringConvertible {
    /// The sender and the reason, for the log.
    public var description: String {
        switch self {
        case .ring(let refusal): refusal.description
        case .malformed(let service, let error, let node): "a malformed \(service) message from node \(node): \(error)"
        case .unknownFunction(let service, let function, let node):
            "a message from node \(node) for the unknown function \(function) of service \(service)"
        case .unknownGroup(let node): "a message from node \(node) for an unknown Totem group"
        case .unknownSender(let group, let process):
            "a message from node \(process.node) in group \(group.debugDescription), which it has not joined"
        case .unknownVoter(let node): "quorum device votes from node \(node), which has not sent its own votes yet"
        case .wrongSource(let claimed, let node): "a message from node \(node) that claims to come from node \(claimed)"
        case .unknownMember(let node): "node \(node), which is in the ring but not in the configuration"
        case .mismatch(let mismatch, let node):
            "node \(node), which is incompatible with this cluster: \(mismatch.description)"
        case .unknownCommand(let command, let node): "the unknown cman command \(command) from node \(node)"
        case .tableFull(let service, let node): "a message from node \(node) for \(service), whose table is full"
        }
    }
}

extension CmanOnTotemMismatch: CustomStringConvertible {
    /// The setting that differs.
    public var description: String {
        switch self {
        case .clusterName: "it has a different cluster name"
        case .clusterID: "it has a different cluster id"
        case .version(let version): "it uses protocol version \(version)"
        case .configVersion(let version): "it has config_version \(version)"
        case .nodeID(let id): "node id \(id) is in use, or differs from the requested one"
        }
    }
}
