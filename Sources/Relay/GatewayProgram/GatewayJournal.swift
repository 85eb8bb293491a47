import LinuxRuntime
import Logging
import RelayStatusAPI
import Reporting
import StatusAPI

/// Logs events, and keeps them for `status` and the monitor.
final class GatewayJournal {
    let logger = Logger(label: "gateway", factory: LineLogHandler.init)
    private(set) var events = StatusEvents()
    private var rings: [String: GatewayStatus.Ring] = [:]

    func add(_ kind: StatusEvent.Kind, _ level: Logger.Level, side: String, _ text: String) {
        logger.log(level: level, "\(side): \(text)")
        events.add(kind, side: side, "\(side): \(text)", at: WallClock.now())
    }

    /// Reports the changes of membership and quorum since the last call.
    func note(_ current: [GatewayStatus.Ring]) {
        for ring in current {
            let old = rings[ring.name]
            let side = ring.name.visible
            if old?.members != ring.members, !ring.members.isEmpty {
                add(.ring, .info, side: side, "members \(ring.members)")
            }
            if old?.quorum != ring.quorum, ring.quorum != nil { add(.quorum, .info, side: side, ring.quorumText) }
        }
        rings = Dictionary(current.map { ($0.name, $0) }) { first, _ in first }
    }
}
