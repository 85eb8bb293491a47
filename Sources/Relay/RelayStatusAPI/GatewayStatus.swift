import EngineKit
import Reporting
import StatusAPI
import UpgradeModel

/// A gateway's status (docs/upgrade/gateway.md#monitoring).
public struct GatewayStatus: Codable, Sendable, Equatable {
    /// A ring as the gateway's member in it sees it.
    package struct Ring: Codable, Sendable, Equatable {
        package var name: String
        /// The gateway's node id.
        package var node: UInt32
        package var members: [UInt32]
        /// Nil without a quorum provider, and while the ring re-forms.
        package var quorum: QuorumMargin?

        package init(name: String, node: UInt32, members: [UInt32], quorum: QuorumMargin?) {
            self.name = name
            self.node = node
            self.members = members
            self.quorum = quorum
        }

        package var quorumText: String {
            quorum.map {
                "\($0.isQuorate ? "quorate" : "not quorate"): \($0.total) of \($0.expected) votes, \($0.needed) needed"
            }
                ?? "quorum unknown"
        }
    }

    /// One ring of this process, and its connection to the far ring.
    package struct Side: Codable, Sendable, Equatable {
        package var ring: Ring
        /// Nil while there is no connection.
        package var far: Ring?
        /// In seconds.
        package var roundTrip: Double?
        /// Messages and gap announcements that the far side has not acknowledged.
        package var queued = 0
        package var queuedBytes = 0
        package var queueLimit = 0
        /// Messages of this ring that the far side has acknowledged.
        package var forwarded: UInt64 = 0
        /// Messages of the far ring that were multicast in this one.
        package var delivered: UInt64 = 0
        /// Messages of this ring that were discarded.
        package var dropped: UInt64 = 0
        /// By reason: gaps in the messages from this ring, and in those to it.
        package var outgoingGaps: [String: UInt64] = [:]
        package var incomingGaps: [String: UInt64] = [:]

        package init(ring: Ring) { self.ring = ring }

        package var summary: String {
            let time = roundTrip.flatMap { Int(exactly: ($0 * 1000).rounded()) }.map { ", round trip \($0) ms" } ?? ""
            let link = far.map { "connected to \($0.name)\(time)" } ?? "not connected"
            return "\(ring.name): \(link), \(queued) queued (\(queuedBytes) of \(queueLimit) bytes)"
        }
    }

    /// Always `gateway`.
    package var program = "gateway"
    package var processID: Int32
    /// In seconds since 1970.
    package var started: Double
    /// The time of the snapshot, in seconds of `CLOCK_MONOTONIC`.
    package var clock: Double
    package var groups: [String] = []
    package var sides: [Side] = []
    package var problems: [String] = []
    package var events: [StatusEvent] = []

    /// A gateway renews its status twice a second.
    package static let ageLimit = 5.0

    package init(processID: Int32, started: Double, at now: Instant) {
        self.processID = processID
        self.started = started
        clock = Double(now.nanoseconds) / 1e9
    }

    /// Nil if `answer` is not a gateway's.
    package init?(answer: [UInt8], at now: Instant) {
        guard let status = try? JSON.read(Self.self, from: answer), status.program == "gateway" else { return nil }
        self = status
        if age(at: now) > Self.ageLimit {
            problems.insert("the gateway hangs: its status is more than 5 s old; restart it", at: 0)
        }
    }

    package func age(at now: Instant) -> Double { Double(now.nanoseconds) / 1e9 - clock }

    package var cluster: String { sides.first?.ring.name ?? "" }

    package var nextStep: String { problems.first ?? "nothing to do" }

    /// The rings of this process, and the far one if it is known.
    package var rings: [Ring] { sides.map(\.ring) + (sides.count == 1 ? sides.compactMap(\.far) : []) }

    package func text(width: Int) -> String {
        let ringRows = rings.map {
            [$0.name, "\($0.node)", $0.members.map(String.init).joined(separator: " "), $0.quorumText]
        }
        var lines = ["gateway, process \(processID), groups: \(groups.joined(separator: ", "))".visible, ""]
        lines += TextTable.lines([["ring", "gateway", "members", "quorum"]] + ringRows, width: width) + [""]
        for side in sides {
            let gaps = [side.outgoingGaps, side.incomingGaps].map { $0.values.reduce(0, &+) }
            lines.append(side.summary.visible)
            lines.append(
                "  \(side.forwarded) forwarded, \(side.delivered) delivered, \(side.dropped) dropped; gaps: \(gaps[0]) out, \(gaps[1]) in"
            )
        }
        for event in events where event.kind == StatusEvent.Kind.gap.rawValue {
            let seconds = Int(exactly: (event.time - started).rounded()) ?? 0
            lines.append("\(seconds) s after the start: \(event.text)".visible)
        }
        return (lines + problems.map { "problem: \($0)".visible }).map { $0 + "\n" }.joined()
    }
}
