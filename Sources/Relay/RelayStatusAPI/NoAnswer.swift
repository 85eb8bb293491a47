import RingRelay

/// The error of a status request on a node whose files explain why no relay answers. The usual message would advise a
/// restart.
public struct NoAnswer: Error, CustomStringConvertible {
    public let description: String

    /// Nil unless the node's files explain why the request to `socket` (by default this host's) failed with `cause`.
    public init?(at socket: String?, cause: String) {
        if let action = GuardAction.recorded(beside: socket) {
            description = "\(action.notice) (\(cause))"
        } else if socket ?? RelayPaths.statusSocket == RelayPaths.statusSocket,
            (try? CompletionRecord.latest(of: nil))?.completion.phase == .committed
        {
            description = "no relay answers, and none is needed: the upgrade is complete on this node"
        } else {
            return nil
        }
    }
}
