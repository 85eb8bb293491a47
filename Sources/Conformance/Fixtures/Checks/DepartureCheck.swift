/// Compares the reported departures of nodes with the packets.
struct DepartureCheck {
    /// How long a daemon may take to announce its leave after the command, in seconds.
    private static let leaveTimeout = 5.0
    /// The packets of a killed daemon may be captured this many seconds after the kill was logged.
    private static let latency = 0.5

    let timeline: CaptureTimeline

    func outcome(_ expected: [Departure]) -> CheckOutcome {
        guard !expected.isEmpty else { return .skipped("expected.yaml lists none") }
        for departure in expected {
            if let reason = difference(departure) {
                let text = "node \(departure.node) was \(departure.manner.rawValue) at \(yamlSeconds(departure.at)) s"
                return .failed("\(text), but \(reason)")
            }
        }
        return .passed("\(expected.count) nodes departed")
    }

    /// The evidence against `departure`; nil if there is none.
    private func difference(_ departure: Departure) -> String? {
        let window = (departure.at - Self.latency)...(departure.at + Self.leaveTimeout)
        let cman = (timeline.cman.leaves + timeline.totem.cmanLeaves).first {
            $0.node == departure.node && window.contains($0.at)
        }
        let totem = timeline.totemLeaves.first { $0.node == departure.node && window.contains($0.at) }
        switch departure.manner {
        case .killed:
            if cman != nil || totem != nil { return "it sent a LEAVE" }
            return nextSending(of: departure.node, in: (departure.at + Self.latency)...(departure.at + 1)).map {
                "it sent a packet at \(yamlSeconds($0)) s"
            }
        case .left, .removed:
            if let cman {
                let isRemoval = cman.reason & 0xF == 3
                if isRemoval != (departure.manner == .removed) { return "its LEAVE has reason \(cman.reason)" }
                return nil
            }
            // openais 0.80 and 2005 have no LEAVE of their own, and a node that was alone has no peer to notify.
            let announcesLeave = timeline.dialects.keys.contains {
                $0.hasPrefix("cman") || ["corosync-1", "corosync-2", "corosync-3"].contains($0)
            }
            if announcesLeave, totem == nil { return "the capture has no LEAVE from it" }
            return nil
        }
    }

    private func nextSending(of node: UInt32, in window: ClosedRange<Double>) -> Double? {
        for address in timeline.addresses[node] ?? [] {
            if let time = timeline.sendTimes[address]?.first(where: { window.contains($0) }) { return time }
        }
        return nil
    }
}
