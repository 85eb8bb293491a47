import ClusterLogs
import OutageCauses
import OutageLedger
import OutageViews
import Reporting

/// A line among its neighbours.
struct LineFacts {
    let events: [LogEvent]
    let index: Int

    private static let nearby = 60 * Span.second
    /// The fence agents of clouds can take this long to confirm a reboot.
    private static let slowestFence = 900 * Span.second
    private static let neighbourLimit = 200
    /// A daemon logs the reason for its exit within this time, and its clients notice the exit.
    private static let lastWords = 5 * Span.second

    var event: LogEvent { events[index] }
    var kind: LogEvent.Kind { events[index].kind }

    private var before: [LogEvent] {
        events[..<index].suffix(Self.neighbourLimit).filter { event.time - $0.time <= Self.nearby }
    }

    private var near: [LogEvent] {
        before + events[index...].prefix(Self.neighbourLimit).filter { $0.time - event.time <= Self.nearby }
    }

    private var ownLastWords: [LogEvent] {
        before.filter { $0.host == event.host && event.time - $0.time <= Self.lastWords }
    }

    fileprivate var isAmidElections: Bool { near.contains(where: \.isElectionLoop) }

    fileprivate var costsScore: Bool { near.contains { $0.kind == .cman(.scoreLost) && $0.host == event.host } }

    fileprivate var newerCIB: LogEvent? {
        near.first { if case .pacemaker(.newerCIB(_?)) = $0.kind { true } else { false } }
    }

    fileprivate var followsEndOfCorosync: Bool {
        ownLastWords.contains { $0.kind == .corosyncGone || $0.kind == .crashed }
    }

    /// Whether the writer had only just started. After fabric fencing, a node gets the same notice without a reboot.
    fileprivate var followsOwnStart: Bool {
        events[..<index].suffix(Self.neighbourLimit).contains {
            $0.host == event.host && event.time - $0.time <= Self.slowestFence
                && ($0.kind.isStart || $0.kind == .pacemaker(.started))
        }
    }

    /// Whether the writer's lines begin too late to show a start.
    fileprivate var beginsLog: Bool {
        index < Self.neighbourLimit
            && !events[..<index].contains {
                $0.host == event.host && ($0.kind.isAboutRing || event.time - $0.time > Self.nearby)
            }
    }

    fileprivate var followsOwnFencing: Bool {
        before.contains { $0.host == event.host && $0.kind == .pacemaker(.toldFenced) }
    }

    fileprivate var followsStopOfCorosyncAlone: Bool {
        ownLastWords.contains { $0.kind == .stopping }
            && !before.contains {
                $0.host == event.host && [.pacemaker(.stopping), .pacemaker(.stopped)].contains($0.kind)
            }
            && near.contains { if case .fencing = $0.kind { true } else { false } }
    }

    /// The line that has the details.
    var witness: LogEvent {
        switch kind {
        case .exited: ownLastWords.last { $0.kind == .unrecognised || $0.kind == .configRejected } ?? event
        case .configRejected where event.text.contains("TOTEM layer"):
            ownLastWords.first { $0.level == .error } ?? event
        case .pacemaker(.gaveUp): ownLastWords.first { $0.level == .error } ?? event
        case .pacemaker(.election): newerCIB ?? event
        default: event
        }
    }

    /// The hosts that the line is about.
    func hosts(_ roster: Roster) -> [Host] {
        switch witness.kind {
        case .pacemaker(.incompatible(let name)), .pacemaker(.newerCIB(let name)),
            .pacemaker(.notInstalled(_, let name)),
            .cman(.joinRefused(let name)), .cman(.returnedWithState(let name)):
            [roster[name, in: event]]
        case .cman(.evicted(let node)): [.node(node)]
        case .pacemaker(.activeTwice(let resource)):
            Set(
                near.compactMap {
                    if case .pacemaker(.foundRunning(resource, let name)) = $0.kind {
                        roster[name, in: $0]
                    } else {
                        nil
                    }
                }
            ).sorted()
        case .pacemaker(.election), .pacemaker(.maintenance): []
        default: [roster[event]]
        }
    }
}

extension ChainRules {

    /// Lines that state a cause. Each replaces a vaguer diagnosis of its host at that time.
    static let causes: [ChainRule<LineFacts>] = [
        .init("configRejected", .warning, [.configRejected], "corosync could not start on {node}: {line}") {
            $0.kind.isRejection
        },
        .init(
            "corosyncOutOfMemory",
            .warning,
            [.daemonDied],
            "the OOM killer ended corosync on {node}",
            advice: Cause.outOfMemory.advice
        ) { $0.kind == .trouble(.outOfMemory(process: "corosync")) },
        .init("expelled", .warning, [.nodeKilled], "another node expelled {node}: {line}") {
            if case .killed(_?) = $0.kind { true } else { false }
        },
        .init("guardActed", .critical, [.relayFailed], "the relay failed on {node}: {line}") { $0.kind == .guardActed },
        .init(
            "corosyncStoppedFirst",
            .warning,
            [.daemonDied],
            "corosync was stopped on {node} while the resource manager still ran",
            advice: "stop Pacemaker or rgmanager before corosync"
        ) { $0.kind == .corosyncGone && $0.followsStopOfCorosyncAlone },
        .init(
            "rejoinedEarly",
            .critical,
            [.rejoinedEarly],
            "{node} rejoined before its fence was confirmed, and so Pacemaker stopped there"
        ) {
            $0.kind == .pacemaker(.toldFenced) && $0.followsOwnStart
        },
        .init(
            "mayHaveRejoinedEarly",
            .warning,
            [.rejoinedEarly],
            "{node} was fenced, and probably rejoined before that was confirmed, so Pacemaker stopped there",
            confidence: .probable
        ) {
            $0.kind == .pacemaker(.toldFenced) && $0.beginsLog
        },
        .init("lockedOut", .warning, [.versionLockout], "{node} is locked out by its version of Pacemaker: {line}") {
            if case .pacemaker(.incompatible) = $0.kind { true } else { false }
        },
        .init(
            "newerCIBWins",
            .critical,
            [.electionLoop],
            "the elections repeat, because the DC cannot read the CIB of {node}: {line}"
        ) { $0.event.isElectionLoop && $0.newerCIB != nil },
        .init("electionsRepeat", .critical, [.electionLoop], "the elections of a DC repeat: {line}") {
            $0.event.isElectionLoop
        },
        .init(
            "cibIsTooNew",
            .warning,
            [.versionLockout],
            "Pacemaker on {node} is too old for the cluster's CIB: {line}"
        ) { $0.kind == .pacemaker(.newerCIB(from: nil)) && !$0.isAmidElections },
        .init(
            "activeTwice",
            .critical,
            [.activeTwice],
            "{resource} was active on several nodes, which can corrupt its data"
        ) { if case .pacemaker(.activeTwice) = $0.kind { true } else { false } },
        .init(
            "scoreLost",
            .critical,
            [.nodeIsolated],
            "{node} lost the vote of the quorum disk, because a heuristic failed: {line}",
            confidence: .probable
        ) {
            $0.kind == .cman(.scoreLost) || $0.kind == .cman(.heuristicFailed) && $0.costsScore
        },
        .init(
            "heuristicFailed",
            .warning,
            [.nodeIsolated],
            "a heuristic of qdiskd failed on {node}: {line}",
            confidence: .probable
        ) {
            $0.kind == .cman(.heuristicFailed)
        },
        .init(
            "evicted",
            .warning,
            [.hostDown, .nodePaused, .storageError],
            "qdiskd evicted {node}, which had stopped writing to the quorum disk",
            advice: "read that node's log: it went down, was frozen, or lost its path to the disk"
        ) { if case .cman(.evicted) = $0.kind { true } else { false } },
        .init(
            "returnedWithState",
            .critical,
            [.nodeIsolated, .nodePaused],
            "{node} was cut off or frozen, and cman refused its return without a restart: {line}"
        ) { if case .cman(.returnedWithState) = $0.kind { true } else { false } },
        .init("joinRefused", .warning, [.joinRefused], "{node} could not join: {line}") {
            if case .cman(.joinRefused) = $0.kind { true } else { false }
        },
        .init(
            "cmanLacksNewConfig",
            .warning,
            [.configMismatch],
            "{node} could not load the new cluster.conf: {line}",
            advice: Cause.configRejected.adviceForCman
        ) { $0.kind == .cman(.configOutdated) },
        .init("transitionStuck", .critical, [.transitionStuck], "{node} gave up a transition that did not end") {
            $0.kind == .cman(.transitionStuck)
        },
    ]

    /// These are steps of their host's incident, if it has one.
    static let deaths: [ChainRule<LineFacts>] = [
        .init("corosyncDiedFirst", .warning, [.daemonDied], "corosync ended on {node}, and Pacemaker with it: {line}") {
            if case .pacemaker(.daemonDied) = $0.kind { $0.followsEndOfCorosync } else { false }
        },
        .init("daemonDied", .warning, [.pacemakerDied], "a daemon of Pacemaker died on {node}: {line}") {
            if case .pacemaker(.daemonDied) = $0.kind { true } else { false }
        },
        .init(
            "pacemakerGaveUp",
            .warning,
            [.pacemakerDied],
            "Pacemaker ended on {node} after a fatal error: {line}",
            advice: "correct that error, and start Pacemaker again"
        ) { $0.kind == .pacemaker(.gaveUp) && !$0.followsOwnFencing },
    ]

    /// Trouble of a host is a finding only if it triggers no other.
    static let circumstances: [ChainRule<LineFacts>] = [
        .init("outOfMemory", .warning, [.outOfMemory], "the OOM killer ended {process} on {node}") {
            if case .trouble(.outOfMemory) = $0.kind { true } else { false }
        },
        .init("hungTask", .warning, [.storageError], "{process} hung in the kernel on {node}, usually on I/O") {
            if case .trouble(.hungTask) = $0.kind { true } else { false }
        },
        .init("ioErrors", .warning, [.storageError], "the kernel of {node} reported I/O errors") {
            $0.kind == .trouble(.storageError)
        },
        .init("lockup", .warning, [.nodePaused], "a CPU of {node} was stuck") { $0.kind == .trouble(.lockup) },
        .init("highLoad", .notice, [.nodeOverloaded], "Pacemaker found a high load on {node}") {
            $0.kind == .trouble(.highLoad)
        },
        .init(
            "sbdServant",
            .warning,
            [.selfFenced],
            "a servant of sbd on {node} was unhealthy, which can reset the host"
        ) { $0.kind == .trouble(.sbdServant) },
        .init("cardHung", .warning, [.linkDown], "a network card of {node} hung") {
            $0.kind == .trouble(.networkCardHang)
        },
        .init(
            "watchdogStarved",
            .warning,
            [.selfFenced],
            "sbd on {node} stopped feeding the watchdog, and recovered in time"
        ) { if case .watchdogStarved = $0.kind { true } else { false } },
        .init(
            "quorumDiskFailed",
            .warning,
            [.qdeviceLost],
            "{node} could not use the quorum disk in time: {line}",
            advice: Cause.qdeviceLost.adviceForCman
        ) { $0.kind == .cman(.quorumDiskFailed) },
        .init("notInstalled", .notice, [.agentMissing], "{node} cannot run {resource}: {line}") {
            if case .pacemaker(.notInstalled) = $0.kind { true } else { false }
        },
        .init("maintenance", .notice, [.maintenance], "maintenance mode was switched on") {
            $0.kind == .pacemaker(.maintenance(isOn: true))
        },
    ]
}
