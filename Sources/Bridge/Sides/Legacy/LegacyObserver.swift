import Bridging
import CmanNode
import CmanWire
import EngineKit
import WireFormat

/// Infers the native members from the traffic on the group address, while no proxy is a member.
///
/// The caller passes in only messages whose source address matches the configured address of the sender's id.
package struct LegacyObserver: Sendable {
    /// Addresses of every configured node.
    package let addresses: [UInt32: [Endpoint]]
    private let deadNode: Interval
    /// A member that is silent for longer has missed a HELLO.
    let longestSilence: Interval
    private var lastHello: [UInt32: Instant] = [:]
    /// The end of the last transition that has kept each member from sending HELLOs.
    private var lastTransition: [UInt32: Instant] = [:]
    /// When each member was first heard again after a HELLO that it had missed.
    private var lastReturn: [UInt32: Instant] = [:]
    /// The last known departure of each member.
    package private(set) var departures: [UInt32: Departure] = [:]

    package init(addresses: [UInt32: [Endpoint]], timers: CmanTimers) {
        self.addresses = addresses
        // Members check for silent nodes once per HELLO period (docs/protocol/cman.md#timers).
        deadNode = timers.deadNode + timers.hello
        longestSilence = timers.hello + timers.retransmit
    }

    /// Ids of the members it has heard of.
    package var members: Dictionary<UInt32, Instant>.Keys { lastHello.keys }

    /// Whether `node` has sent HELLO at `time` or later.
    func hasHeard(_ node: UInt32, since time: Instant) -> Bool { lastHello[node].map { $0 >= time } ?? false }

    /// Whether a HELLO of `node` has been overdue at any moment of `period`, which ends now.
    package func hasMissedHello(_ node: UInt32, in period: ClosedRange<Instant>) -> Bool {
        isOverdue(node, at: period.upperBound) || lastReturn[node].map(period.contains) == true
    }

    private func isOverdue(_ node: UInt32, at time: Instant) -> Bool {
        guard let hello = lastHello[node] else { return false }
        return time - max(hello, lastTransition[node] ?? hello) > longestSilence
    }

    /// Kernels skip the HELLOs that fall into a transition. One that a proxy has completed proves the contact instead.
    package mutating func noteTransition(_ span: ClosedRange<Instant>) {
        for node in lastHello.keys where !isOverdue(node, at: span.lowerBound) {
            lastTransition[node] = span.upperBound
        }
    }

    /// When the next member counts as dead.
    package var nextDeadline: Instant? { lastHello.values.min().map { $0 + deadNode } }

    /// Handles a membership message from a configured node. Returns whether `members` changed.
    package mutating func receive(_ message: CmanBody, from sender: UInt32, at now: Instant) -> Bool {
        switch message {
        case .hello:
            departures[sender] = nil
            if isOverdue(sender, at: now) { lastReturn[sender] = now }
            return lastHello.updateValue(now, forKey: sender) == nil
        case .leave(let message): return depart(sender, message.reason)
        case .nodeDown(let message): return depart(message.nodeID, message.reason)
        default: return false
        }
    }

    private mutating func depart(_ node: UInt32, _ reason: UInt8) -> Bool {
        guard lastHello.removeValue(forKey: node) != nil else { return false }
        // 0x10 marks a forced leave (docs/protocol/cman-messages.md#leave).
        departures[node] = CmanLeaveReason(rawValue: reason & 0xF).map(Departure.init) ?? .died
        return true
    }

    /// Forgets `node`, because a proxy has seen it leave or join.
    package mutating func forget(_ node: UInt32) { (lastHello[node], lastReturn[node]) = (nil, nil) }

    /// Forgets the members that have been silent for too long. Returns whether there were any.
    package mutating func advance(to now: Instant) -> Bool {
        guard let nextDeadline, nextDeadline <= now else { return false }
        for (node, heard) in lastHello where heard + deadNode <= now {
            lastHello[node] = nil
            departures[node] = .died
        }
        return true
    }
}

extension Departure {
    /// Converts the legacy protocol's leave reason.
    package init(_ reason: CmanLeaveReason) {
        self =
            switch reason {
            case .down: .left
            case .removed: .removed
            case .killed: .killed
            case .panic, .rejected, .inconsistent, .dead, .noResponse: .died
            }
    }
}
