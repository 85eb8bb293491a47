import BridgeStandby
import Bridging
import EngineKit
import UpgradeModel

/// Decides when the bridge fences a node (docs/upgrade/bridge-fencing.md#when-the-bridge-fences).
///
/// A value without I/O. The caller passes in every membership change, calls `advance` at least once per `longestGap`,
/// runs the attempt that it returns, and reports the result to `finish`. One attempt runs at a time, because many
/// power switches accept only one session.
package struct FencingMachine {
    package struct Rules {
        /// As the files have them.
        package var votes: PresentVotes
        /// The number of fence methods of each node that has any.
        package var methods: [UInt32: Int]
        package var delay: Interval

        package init(votes: PresentVotes, methods: [UInt32: Int], delay: Interval) {
            self.votes = votes
            self.methods = methods
            self.delay = delay
        }
    }

    /// What the bridge observes at one moment.
    package struct Evidence {
        /// The native members that share a working membership with a proxy, and therefore hear the bridge too.
        package var answering = PerSide<Set<UInt32>>(both: [])
        /// The votes that each side requires, which an administrator may have raised.
        package var quorum = PerSide<UInt32>(both: 0)
        /// The votes of the native members that the proxies see.
        package var votes: [UInt32: UInt32] = [:]
        /// The votes that the corosync of the bridge's host counts, also while no proxy is in its ring.
        package var ringVotes: [UInt32: UInt32] = [:]
        /// Whether a live node on a side would be heard.
        package var isListening = PerSide(both: false)
        /// When the last datagram of each node arrived, on either side.
        package var lastHeard: [UInt32: Instant] = [:]
        /// Whether the bridge's own host is a member of a ring, whatever the proxies see of it.
        package var hostRunsCorosync = false

        package init() {}
    }

    package typealias Record = NodeRecord

    /// What a process leaves to the next.
    package struct Memory: Equatable, Sendable {
        package var records: [UInt32: Record]
        /// See `FencingMachine.unseen`.
        package var unseen: Set<UInt32>

        package init(records: [UInt32: Record] = [:], unseen: Set<UInt32> = []) {
            self.records = records
            self.unseen = unseen
        }
    }

    /// One fence method to run.
    package struct Attempt: Equatable {
        package var node: UInt32
        package var side: SideID
        package var method: Int
    }

    /// The work on one failure of a node.
    private struct Progress {
        /// The condition that did not hold at the last `advance`.
        var obstacle: FencingState? = .noQuorum
        var began: Instant?
        var unobstructedSince: Instant?
        var isRunning = false
        var nextMethod = 0
        var failures = 0
        var notBefore = Instant.zero
    }

    /// After a longer gap the bridge was paused, so it has not observed that the conditions held.
    static let longestGap = Interval.seconds(2)
    private static let firstRetry = Interval.seconds(10)
    private static let longestRetry = Interval.seconds(300)

    package private(set) var rules: Rules
    package private(set) var records: [UInt32: Record]
    /// The nodes that may have been members before the records began, and that have not been seen since.
    package private(set) var unseen: Set<UInt32>
    package private(set) var votes: PresentVotes
    package private(set) var running: Attempt?
    private var natives = PerSide<Set<UInt32>>(both: [])
    private var progress: [UInt32: Progress] = [:]
    private var listeningSince = PerSide<Instant?>(both: nil)
    private var lastAdvance = Instant.zero

    /// `memory` is that of the previous process. It is nil if that is lost, which looks the same as a first start.
    package init(_ rules: Rules, memory: Memory? = nil) {
        self.rules = rules
        votes = rules.votes
        let configured = Set(rules.votes.configured.keys)
        records = (memory?.records ?? [:]).filter { configured.contains($0.key) }
        unseen = configured.intersection(memory?.unseen ?? configured)
        progress = records.filter { $0.value.standing == .failed }.mapValues { _ in Progress() }
    }

    // MARK: Inputs

    /// Starts over with the knowledge of another bridge. A running attempt still has to `finish`.
    package mutating func adopt(_ briefing: Briefing?) {
        let attempt = running
        self = FencingMachine(rules, memory: briefing.map { Memory(records: $0.nodes, unseen: Set($0.unseen ?? [])) })
        votes.seen = briefing?.votes ?? [:]
        running = attempt
    }

    package mutating func memberUp(_ node: UInt32, on side: SideID) {
        natives[side].insert(node)
        unseen.remove(node)
        // It may have rebooted, or changed sides.
        if records[node] != Record(side: side, standing: .member) { votes.seen[node] = nil }
        set(Record(side: side, standing: .member), of: node)
    }

    package mutating func memberDown(_ node: UInt32, _ departure: Departure, on side: SideID) {
        guard natives[side].remove(node) != nil else { return }
        guard !natives[side.other].contains(node) else { return memberUp(node, on: side.other) }
        switch departure {
        case .left, .removed:
            set(nil, of: node)
            votes.seen[node] = 0
        case .died, .killed: set(Record(side: side, standing: .failed), of: node)
        case .unobserved: listeningSince[side] = nil
        }
    }

    /// The unseen nodes have been silent for so long that their past no longer matters.
    mutating func forgetUnseen() { unseen = [] }

    /// The administrator states that `node` is off. This has no effect unless the node waits to be fenced.
    package mutating func confirm(_ node: UInt32) {
        guard let record = records[node], record.standing == .failed || state(of: node) == .unobserved else { return }
        set(Record(side: record.side, standing: .confirmed), of: node)
    }

    /// The methods may have changed, so each node starts again with its first, and without a pause.
    package mutating func reconfigure(_ rules: Rules) {
        self.rules = rules
        let seen = votes.seen
        votes = rules.votes
        votes.seen = seen
        for node in progress.keys {
            progress[node]?.nextMethod = 0
            progress[node]?.notBefore = .zero
        }
    }

    /// Returns the attempt to start now, if any.
    package mutating func advance(to now: Instant, _ evidence: Evidence) -> Attempt? {
        let wasPaused = now - lastAdvance > Self.longestGap
        lastAdvance = now
        for side in SideID.allCases {
            listeningSince[side] = evidence.isListening[side] ? listeningSince[side] ?? now : nil
        }
        votes.note(evidence.ringVotes.filter { records[$0.key] == Record(side: .totem, standing: .member) })
        votes.note(evidence.votes)
        var due: Attempt?
        // The longest wait comes first, so that a node whose agent hangs cannot starve the others.
        for (node, var work) in progress.sorted(by: { ($0.value.notBefore, $0.key) < ($1.value.notBefore, $1.key) }) {
            guard let side = records[node]?.side else { continue }
            work.obstacle = obstacle(toFencing: node, on: side, evidence)
            let began = work.began ?? now
            work.began = began
            // No member answers until the witness has joined, which is no reason for an alarm.
            if work.obstacle == .noQuorum, now - began < rules.delay, witness(on: side.other) != nil,
                votes.isMajority(candidates(on: side.other))
            {
                work.obstacle = .waiting
            }
            let since = wasPaused ? now : work.unobstructedSince ?? now
            work.unobstructedSince = work.obstacle == nil ? since : nil
            let hasWaited = now - since >= rules.delay
            if hasWaited, work.obstacle == nil, let heard = evidence.lastHeard[node], now - heard < rules.delay {
                work.obstacle = .stillHeard
            }
            if hasWaited, work.obstacle == nil, work.notBefore <= now, running == nil {
                due = Attempt(node: node, side: side, method: work.nextMethod)
                running = due
                work.isRunning = true
            }
            progress[node] = work
        }
        return due
    }

    /// The running attempt has ended. If its node has returned meanwhile, the result says nothing about that node.
    package mutating func finish(succeeded: Bool, at now: Instant) {
        defer { running = nil }
        guard let attempt = running, var work = progress[attempt.node], work.isRunning else { return }
        guard !succeeded else { return set(Record(side: attempt.side, standing: .fenced), of: attempt.node) }
        work.isRunning = false
        work.nextMethod += 1
        if work.nextMethod >= rules.methods[attempt.node, default: 0] {
            work.nextMethod = 0
            work.notBefore = now + min(Self.longestRetry, Self.firstRetry * (1 << Int64(min(work.failures, 10))))
            work.failures += 1
        }
        progress[attempt.node] = work
    }

    private mutating func set(_ record: Record?, of node: UInt32) {
        records[node] = record
        // A legacy node that is off has lost its extra votes.
        if record?.side == .legacy, [.fenced, .confirmed].contains(record?.standing) { votes.seen[node] = nil }
        progress[node] = record?.standing == .failed ? Progress() : nil
    }

    private func obstacle(toFencing node: UInt32, on side: SideID, _ evidence: Evidence) -> FencingState? {
        guard natives[side].isEmpty, side == .legacy || !evidence.hostRunsCorosync else { return .leftToPeers }
        guard rules.methods[node] != nil else { return .manual }
        let heard = evidence.answering[side.other].intersection(natives[side.other])
        let total = heard.reduce(0) { $0 + UInt64(votes[$1]) }
        guard votes.isMajority(heard), total >= evidence.quorum[side.other] else { return .noQuorum }
        return evidence.isListening[side] ? nil : .notListening
    }

    /// The nodes that may be members of `side`.
    private func candidates(on side: SideID) -> [UInt32] {
        votes.configured.keys.filter { records[$0]?.side != side.other }
    }

    // MARK: Outputs

    package var memory: Memory { Memory(records: records, unseen: unseen) }

    /// The nodes that may still run kernel cman.
    var possibleKernels: Set<UInt32> {
        unseen.union(records.filter { $1.side == .legacy && [.member, .failed].contains($1.standing) }.keys)
    }

    /// The failed node whose proxy must join `side` to count its members; nil if they could not be a majority anyway.
    package func witness(on side: SideID) -> UInt32? {
        let possible = candidates(on: side)
        // An administrator may be about to return the votes that they have given up.
        guard natives[side.other].isEmpty, votes.isMajority(possible) || votes.isConfiguredMajority(possible) else {
            return nil
        }
        // Nodes are fenced in ascending order, so this one stays the witness until the end.
        return progress.keys.filter { records[$0]?.side == side.other && rules.methods[$0] != nil }.max()
    }

    /// Nil unless `node` has failed or is missing.
    package func state(of node: UInt32) -> FencingState? {
        guard let record = records[node] else { return nil }
        switch record.standing {
        case .fenced: return .fenced
        case .confirmed: return .confirmed
        case .member:
            guard !natives[record.side].contains(node), let since = listeningSince[record.side] else { return nil }
            return lastAdvance - since >= rules.delay ? .unobserved : nil
        case .failed:
            return progress[node].map {
                $0.isRunning ? .running : $0.obstacle ?? ($0.failures > 0 ? .failed : .waiting)
            }
        }
    }

    /// How often all methods of `node` have failed.
    package func failures(of node: UInt32) -> Int { progress[node]?.failures ?? 0 }
}
