import Bridging
import Logging

extension BridgeLogText {
    /// The journal fields that identify the subject of a log line.
    static func fields(node: UInt32? = nil, side: SideID? = nil) -> Logger.Metadata {
        var fields: Logger.Metadata = [:]
        if let node { fields["node"] = "\(node)" }
        if let side { fields["side"] = "\(side.name)" }
        return fields
    }

    static func fields(of alarm: BridgeAlarm) -> Logger.Metadata {
        switch alarm {
        case .doubleIdentity(let node, _): fields(node: node)
        case .addressRefused(let node, let side, _), .unknownNode(let node, let side),
            .proxyLost(let node, let side, _), .gap(let node, let side, _), .unreachable(let node, let side),
            .refused(_, let side, let node, _):
            fields(node: node, side: side)
        case .acknowledgedEarly(let side, _), .rivalMasters(_, let side): fields(side: side)
        }
    }

    static func fields(of note: BridgeNote) -> Logger.Metadata {
        switch note {
        case .memberUp(let member, let side): fields(node: member.id, side: side)
        case .memberDown(let node, _, let side), .proxy(let node, _, let side), .killed(let node, _, let side):
            fields(node: node, side: side)
        case .operational(_, let side), .quorum(_, let side): fields(side: side)
        }
    }
}
