import BridgeConfiguration
import BridgeStandby
import Bridging
import ClusterTransport
import CmanNode
import CmanWire
import Configuration
import EngineKit
import LinuxRuntime
import Logging
import Sides
import StatusAPI
import WireFormat

/// Starts and ends the proxies of a bridge that takes turns with another. A standby's engine gets no input.
extension BridgeProcess {
    /// How long a handover waits for a moment from which the other bridge can resume.
    private static let handOverLimit = Interval.seconds(5)

    mutating func advanceStandby(to now: Instant) {
        guard let standby, standby.nextDeadline <= now else { return }
        attemptHandOver(standby, at: now)
        if hasStopped, !addresses.isReleasing { standby.update { $0.stop(at: now) } }
        standby.advance(to: now)
        if isActive, !standby.machine.isActive, !hasStopped { abandonProxies(at: now) }
        if !isActive, standby.machine.isActive, !hasStopped { takeOver(standby.machine, at: MonotonicClock.now()) }
        // The other bridge must not hear of its turn while a hook still holds the addresses.
        if isActive || !addresses.isReleasing { standby.sendHeartbeat() }
        if let news = standby.news(at: now) { announce(news) }
    }

    /// Returns false if no standby is ready.
    @discardableResult
    mutating func requestHandOver(at now: Instant) -> Bool {
        guard isActive, standby?.machine.canHandOver(at: now) == true else { return false }
        handOverDeadline = now + Self.handOverLimit
        return true
    }

    func briefStandby(isHealthy: Bool) {
        guard isActive else { return }
        standby?.update {
            $0.briefing = Briefing(
                nodes: fencer.machine.records,
                configVersion: engine.legacyConfigVersion,
                ringSequences: state.all(.ringSequence),
                isHealthy: isHealthy
            )
        }
    }

    private mutating func attemptHandOver(_ standby: Standby, at now: Instant) {
        guard let deadline = handOverDeadline else { return }
        let isSettled = engine.isResumable && fencer.machine.running == nil
        guard isSettled || deadline <= now else { return }
        handOverDeadline = nil
        // For a bridge that stops anyway, even a rejoin is better than a partition.
        if isSettled || isStopping {
            briefStandby(isHealthy: false)
            standby.update { $0.handOver(engine.resumeState.bytes, at: now) }
        }
        guard standby.machine.isActive else { return }
        let reason = isSettled ? "the standby is no longer ready" : "a membership change or a fence is in progress"
        logger.error("did not hand over: \(reason)")
        if isStopping { withdrawProxies(at: now) }
    }

    /// Ends the proxies without a word to the members, who go on counting them for the other bridge.
    private mutating func abandonProxies(at now: Instant) {
        isActive = false
        handOverDeadline = nil
        for side in SideID.allCases {
            for node in settings.nodes {
                sockets.close(node.id, on: side)
                releaseAddresses(of: node.id, on: side, at: now)
            }
        }
        replaceEngine(settings.engineConfiguration(state: state))
        fencer.adopt([:])
        hasStopped = isStopping
        announce("this bridge has handed its proxies over")
    }

    private mutating func takeOver(_ machine: StandbyMachine, at now: Instant) {
        var configuration = settings.engineConfiguration(state: state)
        if machine.tenure.term > 0 {
            // What this host stored in an earlier term is outdated.
            configuration.reliableSequences = [:]
            configuration.unfinishedJoin = nil
            fencer.adopt(machine.briefing?.nodes ?? [:])
        }
        if let briefing = machine.briefing {
            configuration.legacy.configVersion = max(configuration.legacy.configVersion, briefing.configVersion)
            configuration.totem.storedRingSequences.merge(briefing.ringSequences, uniquingKeysWith: max)
        }
        if let (bytes, age) = machine.handedOver(at: now), let proxies = ResumeState(bytes: bytes) {
            configuration.resume(from: proxies, age: age)
        }
        announce("this bridge is now active, in term \(machine.tenure.term)")
        isActive = true
        replaceEngine(configuration)
        engine.start(at: now, into: &effects)
        settle(at: now)
        briefStandby(isHealthy: false)
        if !engine.isResuming { askForHellos() }
    }

    /// Saves up to one HELLO period without quorum.
    private func askForHellos() {
        var packet = CmanPacket()
        packet.header.sourcePort = CmanPort.membership
        packet.header.targetPort = CmanPort.membership
        packet.header.cluster = cmanClusterNumber(settings.cluster.utf8)
        packet.header.sequence = 1
        packet.header.flags = .noAck
        packet.body = CmanNode.helloRequest
        guard let datagram = try? packet.bytes() else { return }
        for (node, record) in fencer.machine.records where record == NodeRecord(side: .legacy, standing: .member) {
            guard let member = sockets.endpoint(of: node, on: .legacy) else { continue }
            let target = BridgeDestination.legacy(proxy: BridgeDestination.host, to: .endpoint(member, interface: 0))
            datagram.withUnsafeBytes { sockets.send($0, to: target) { _ in nil } }
        }
        sockets.flush()
    }

    private mutating func announce(_ text: String) {
        logger.notice("\(text)")
        events.add(.proxy, text, at: WallClock.now())
        snapshots.hasChanges = true
    }
}
