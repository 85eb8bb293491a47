import BridgeConfiguration
import BridgeDecisions
import BridgeStandby
import BridgeStatusAPI
import Bridging
import ClusterTransport
import EngineKit
import LinuxRuntime
import Sides
import StatusAPI
import UpgradeModel
import WireFormat

/// Publishes the status on the admin endpoint.
extension BridgeProcess {
    mutating func publish(at now: Instant) {
        snapshots.published(at: now)
        let status = machine.engine.status(at: now)
        var document = StatusDocument(
            status,
            settings: settings,
            refusedPackets: machine.engine.refusedPackets,
            tokenRotations: machine.engine.tokenRotations,
            events: events.list,
            sockets: sockets.counters,
            circumstances: circumstances(of: status, at: now),
            fencing: machine.isActive ? fencer.status : nil,
            view: members.view,
            recording: flight?.latestFile,
            process: admin.process,
            time: WallClock.now(),
            clock: now
        )
        if machine.engine.exceedsCheckpoint { document.restartLeavesGap = true }
        document.restartObstacle = restartObstacle
        admin.publish(document)
        briefStandby(isHealthy: document.problems.isEmpty)
    }

    private mutating func circumstances(of status: BridgeStatus, at now: Instant) -> UpgradeCircumstances {
        let ring = status.sides.totem
        sightings.forgetJoins { node in ring.proxies.isEmpty || ring.natives.contains { $0.id == node } }
        var circumstances = UpgradeCircumstances(settings, age: now - beginning)
        circumstances.add(sightings, history, of: settings, at: now) { node, side in
            status.sides[side].natives.contains { $0.id == node }
        }
        circumstances.hostNode = hostNode
        circumstances.configVersion = machine.engine.legacyConfigVersion
        circumstances.isDriven = isDriven
        circumstances.shiftedVotes = machine.fencing.votes.shift(among: Set(machine.fencing.records.keys)) { id in
            settings.nodes.first { $0.id == id }?.name ?? "node \(id)"
        }
        if let standby, let pair = machine.standby {
            circumstances.standby = standby.status(of: pair, at: now)
            if pair.peer(at: now)?.state == .active { circumstances.briefing = pair.briefing }
            circumstances.hasJustTakenOver = hasTakenOver && circumstances.age <= circumstances.hearingSeconds
            circumstances.hostProblems += standby.problems(of: pair, at: now)
        }
        if let failure = fencer.writeFailure ?? state.writeFailure?.description {
            circumstances.hostProblems.append("\(failure): free some space, or repair that file system")
        }
        if let failure = resumeRecord.journalFailure {
            circumstances.hostProblems.append(BridgeLogText.describe(journalFailure: failure))
        }
        if machine.isYielding { circumstances.hostProblems.append(BridgeLogText.yielding) }
        if let own = corosync?.answer(at: now) {
            circumstances.hearsOwnCorosync = true
            if !own.isQuorate {
                circumstances.hostProblems.append(BridgeLogText.describeInquorate(own.members, nodes: settings.nodes))
            }
        }
        circumstances.unconfirmedKills = ring.unconfirmedKills.merging(status.sides.legacy.unconfirmedKills) { $1 }
        circumstances.ring = machine.engine.ringDoubts(at: now)
        circumstances.hostProblems += sending.problems(sockets.sendFailures, at: now)
        circumstances.hostProblems += knetSending.problems(sockets.knetSendFailures, at: now)
        circumstances.hostProblems += missingAddresses.sorted { $0.key < $1.key }.map(\.value)
        if machine.engine.withholdsLegacyVotes { circumstances.hostProblems.append(BridgeLogText.withheldVotes) }
        if machine.engine.isResuming {
            circumstances.hostProblems.append("the bridge has just started, and has not heard all members yet")
        }
        circumstances.hostProblems += machine.engine.misnamedGroups.sorted { $0.key < $1.key }.map {
            BridgeLogText.describeMisnamed($0.key, on: $0.value, nodes: settings.nodes, ports: settings.ports)
        }
        return circumstances
    }
}

/// Schedules the snapshots for the admin endpoint: soon after a change, and periodically otherwise.
struct SnapshotSchedule {
    private var last = Instant.zero
    /// Set after a change that an operator may be waiting for.
    var hasChanges = false

    private static let period = Interval.milliseconds(500)
    private static let afterChange = Interval.milliseconds(50)

    var nextDeadline: Instant { last + (hasChanges ? Self.afterChange : Self.period) }

    func isDue(at now: Instant) -> Bool { nextDeadline <= now }

    mutating func published(at now: Instant) {
        last = now
        hasChanges = false
    }
}
