import Bridging
import ClusterServices
import StatusAPI

/// Adds a bridge's notes and alarms to the events of its status. `text` is the log line.
extension StatusEvents {
    mutating func add(_ note: BridgeNote, clm: ClusterView.Notification? = nil, _ text: String, at time: Int64) {
        switch note {
        case .memberUp(let member, let side): add(.up, side: side.name, node: member.id, clm: clm, text, at: time)
        case .memberDown(let node, _, let side): add(.down, side: side.name, node: node, clm: clm, text, at: time)
        case .proxy(let node, _, let side): add(.proxy, side: side.name, node: node, text, at: time)
        case .operational(_, let side): add(.ring, side: side.name, text, at: time)
        case .quorum(_, let side): add(.quorum, side: side.name, text, at: time)
        case .killed(let node, _, let side): add(.alarm, side: side.name, node: node, text, at: time)
        }
    }

    mutating func add(_ alarm: BridgeAlarm, _ text: String, at time: Int64) {
        switch alarm {
        case .doubleIdentity(let node, _): add(.alarm, node: node, text, at: time)
        case .addressRefused(let node, let side, _), .unknownNode(let node, let side),
            .proxyLost(let node, let side, _), .gap(let node, let side, _), .unreachable(let node, let side):
            add(.alarm, side: side.name, node: node, text, at: time)
        case .refused(_, let side, let node, _): add(.refused, side: side.name, node: node, text, at: time)
        case .acknowledgedEarly(let side, _), .rivalMasters(_, let side): add(.alarm, side: side.name, text, at: time)
        }
    }
}
