import WireFormat

/// Limits the messages that one host logs repeatedly, so that they do not crowd out the events that matter.
struct Repeats {
    enum Verdict {
        case keep
        /// The line adds nothing to an earlier line.
        case redundant
        /// The line counts as a repeat of the event from this line.
        case fold(into: Int)
    }

    /// The number of lines kept per second for each message that corosync logs per packet.
    static let floodLimit = 20
    /// After this many lines, a flood keeps only one line in each `floodSample`, which shows that it goes on.
    private static let floodLength = 500
    private static let floodSample = 15 * Timestamp.second
    /// The scheduler repeats its warnings every 15 minutes.
    private static let warningPeriod = 3600 * Timestamp.second
    private static let tableLimit = 1024
    /// The scheduler runs several times for one failure, and the kernel repeats its warnings.
    private static let burst = 60 * Timestamp.second

    private enum Subject: Hashable {
        case node(UInt32)
        case peer(String)
        case plan(resource: String, node: String?)
        case kind(LogEvent.Kind)
        case wording(UInt64)
        case attribute(name: String, node: String)
    }

    private struct Flood {
        /// The latest line that was kept, and its time.
        var line: Int
        var time: Int64
        var kept = 0
        var keptThisSecond = 0
    }

    private var latest: [Subject: (kind: LogEvent.Kind, time: Int64)] = [:]
    private var floods: [Subject: Flood] = [:]

    mutating func judge(_ kind: LogEvent.Kind, _ reading: MessageRule.Reading, line: Int, at stamp: Timestamp)
        -> Verdict
    {
        let time = stamp.ordinal
        let now = Flood(line: line, time: time)
        switch kind {
        case .retransmitList: return thin(.kind(.retransmitList(count: 0)), now)
        case .rejectedPacket: return thin(.kind(kind), now)
        case .pacemaker(.attribute(let name, let node, _)): return thin(.attribute(name: name, node: node), now)
        case .pacemaker(.election), .pacemaker(.newerCIB), .pacemaker(.activeTwice), .pacemaker(.incompatible),
            .cman(.quorumDiskFailed), .cman(.configOutdated):
            return fold(.kind(kind), now, within: Self.burst)
        // Each of Pacemaker's daemons logs these at each change.
        case .peerNamed(let node, _): return compare(kind, about: .node(node), at: time, within: .max)
        case .pacemaker(.peer(let name, _)): return compare(kind, about: .peer(name), at: time, within: Self.burst)
        case .pacemaker(.planned(let plan)):
            let subject = Subject.plan(resource: plan.resource, node: plan.isCloneInstance ? plan.node : nil)
            return compare(kind, about: subject, at: time, within: Self.burst)
        case .pacemaker(.recordedFailure(_, isOld: false)), .pacemaker(.fencingBlocked), .trouble:
            return compare(kind, about: .kind(kind), at: time, within: Self.burst)
        case .pacemaker(.recordedFailure), .pacemaker(.thresholdReached), .pacemaker(.cannotRunAnywhere),
            .pacemaker(.fenceDevice):
            return compare(kind, about: .kind(kind), at: time, within: .max)
        case .unrecognised:
            let period = reading.level == .error ? Self.burst : Self.warningPeriod
            return fold(.wording(LogEvent.wording(of: reading.text.bytes)), now, within: period)
        default: return .keep
        }
    }

    private mutating func compare(_ kind: LogEvent.Kind, about subject: Subject, at time: Int64, within: Int64)
        -> Verdict
    {
        // In a file that has its newest line first, the line that counts is still to come.
        if let known = latest[subject], known.kind == kind, time >= known.time, time - known.time < within {
            return .redundant
        }
        if latest.count >= Self.tableLimit { latest.removeAll() }
        latest[subject] = (kind, time)
        return .keep
    }

    private mutating func fold(_ subject: Subject, _ now: Flood, within period: Int64) -> Verdict {
        if let known = floods[subject], abs(now.time - known.time) < period { return .fold(into: known.line) }
        return keep(subject, now)
    }

    private mutating func thin(_ subject: Subject, _ now: Flood) -> Verdict {
        guard let known = floods[subject], abs(now.time - known.time) < Self.burst else { return keep(subject, now) }
        var next = now
        next.kept = known.kept + 1
        if now.time / Timestamp.second == known.time / Timestamp.second {
            next.keptThisSecond = known.keptThisSecond + 1
        }
        let isSampled = next.kept >= Self.floodLength && abs(now.time - known.time) < Self.floodSample
        return isSampled || next.keptThisSecond >= Self.floodLimit ? .fold(into: known.line) : keep(subject, next)
    }

    private mutating func keep(_ subject: Subject, _ flood: Flood) -> Verdict {
        if floods.count >= Self.tableLimit { floods.removeAll() }
        floods[subject] = flood
        return .keep
    }
}

extension LogEvent {
    /// The same for messages that differ only in their digits (FNV-1a).
    public static func wording(of text: some Sequence<UInt8>) -> UInt64 {
        var hash = FNV64()
        for byte in text where byte &- UInt8(ascii: "0") >= 10 { hash.add(UInt64(byte)) }
        return hash.value
    }
}
