/// Limits the messages that one host logs repeatedly, so that they do not crowd out the events that matter.
struct Repeats {
    enum Verdict {
        case keep
        /// The line adds nothing to an earlier line.
        case redundant
        /// The line was dropped at a limit, which must be reported to the user.
        case flood
    }

    /// The number of lines kept per second for each message that corosync logs per packet.
    static let floodLimit = 20
    /// The number of unrecognised warnings kept for each file and host.
    static let unrecognisedLimit = 200
    private static let tableLimit = 1024
    /// The scheduler runs several times for one failure, and the kernel repeats its warnings.
    private static let burst = 60 * Timestamp.second

    private enum Subject: Hashable {
        case node(UInt32)
        case peer(String)
        case plan(resource: String, node: String?)
        case kind(LogEvent.Kind)
    }

    private var latest: [Subject: (kind: LogEvent.Kind, time: Int64)] = [:]
    private var floodSecond: Int64 = -1
    private var floodCounts: [LogEvent.Kind: Int] = [:]
    private var unrecognised = 0

    mutating func judge(_ kind: LogEvent.Kind, at stamp: Timestamp) -> Verdict {
        let time = stamp.wallClock(firstYear: Timestamp.leapYear)
        switch kind {
        case .retransmitList: return count(.retransmitList(count: 0), at: time)
        case .rejectedPacket: return count(kind, at: time)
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
            unrecognised += 1
            return unrecognised <= Self.unrecognisedLimit ? .keep : .redundant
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

    private mutating func count(_ kind: LogEvent.Kind, at time: Int64) -> Verdict {
        if time / Timestamp.second != floodSecond {
            floodSecond = time / Timestamp.second
            floodCounts = [:]
        }
        if floodCounts.count < Self.tableLimit { floodCounts[kind, default: 0] += 1 }
        return floodCounts[kind, default: .max] > Self.floodLimit ? .flood : .keep
    }
}
