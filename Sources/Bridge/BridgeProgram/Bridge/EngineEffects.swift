import BridgeConfiguration
import BridgeDecisions
import BridgeStatusAPI
import Bridging
import ClusterTransport
import EngineKit
import LinuxRuntime
import Logging
import Sides
import StatusAPI
import WireFormat

/// Carries out what the engine asks for.
extension BridgeProcess {
    /// Executes effects and passes address outcomes to the engine, until there are none of either.
    mutating func settle(at now: Instant) {
        carryOut(at: now)
        while addresses.hasOutcomes {
            for (address, outcome) in addresses.takeOutcomes() {
                guard let (node, side) = sockets.owner(of: address) else { continue }
                apply(outcome, of: node, on: side, address, at: now)
                carryOut(at: now)
            }
        }
    }

    private mutating func carryOut(at now: Instant) {
        let hadJournal = resumeRecord.journalFailure == nil
        resumeRecord.store(&machine.engine, before: effects, at: now)
        if hadJournal != (resumeRecord.journalFailure == nil) { reportJournal() }
        guard !effects.isEmpty else { return }
        for effect in effects.effects {
            switch effect {
            case .transmit(let range, let destination):
                effects.withBytes(range) { datagram in
                    sockets.send(datagram, to: destination) { machine.engine.ringMembers(of: $0) }
                }
            case .event(let event): handle(event, at: now)
            }
        }
        effects.removeAll()
        sockets.flush()
    }

    private mutating func reportJournal() {
        snapshots.hasChanges = true
        guard let failure = resumeRecord.journalFailure else {
            return logger.notice("the queued messages would survive a crash of the bridge again")
        }
        logger.warning("\(BridgeLogText.describe(journalFailure: failure))")
    }

    /// Triggers the flight recorder for events that its packets may explain.
    private func noteForRecording(_ event: BridgeEvent, at now: Instant) {
        switch event {
        case .alarm(.proxyLost): flight?.note("lost-proxy", at: now)
        case .note(.operational(false, .totem)): flight?.note("new-ring", at: now)
        case .refusedPacket: flight?.note("refused-packet", at: now)
        default: break
        }
    }

    private mutating func handle(_ event: BridgeEvent, at now: Instant) {
        noteForRecording(event, at: now)
        switch event {
        case .acquireAddress(let node, let side):
            for (address, interface) in sockets.addresses(of: node, on: side) {
                awaitedAddresses.insert(address)
                addresses.acquire(address, on: interface, isUrgent: machine.engine.isResuming, at: now)
            }
        case .releaseAddress(let node, let side):
            sockets.close(node, on: side)
            releaseAddresses(of: node, on: side, at: now)
            logAddresses(of: node, on: side, are: "released")
        case .storeRingSequence(let proxy, let sequence): state.store(sequence, .ringSequence, of: proxy)
        case .storeReliableSequence(let sender, let sequence):
            let digest = UInt64(machine.engine.digest(of: sequence, from: sender))
            state.store(digest << UInt32.bitWidth | UInt64(sequence), .reliableSequence, of: sender)
        case .storeJoin(let join): state.store(join)
        case .alarm(let alarm):
            let text = BridgeLogText.describe(alarm, nodes: settings.nodes)
            logger.warning("\(text)", metadata: BridgeLogText.fields(of: alarm))
            events.add(alarm, text, at: WallClock.now())
            snapshots.hasChanges = true
        case .note(let note):
            history.record(note, at: now)
            machine.record(note, at: now)
            fencer.save(machine.fencing.memory)
            let text = BridgeLogText.describe(note, nodes: settings.nodes)
            logger.info("\(text)", metadata: BridgeLogText.fields(of: note))
            let change = members.apply(note) { [engine = machine.engine] in engine.bootTime(of: $0, on: $1) }
            events.add(note, clm: change, text, at: WallClock.now())
            snapshots.hasChanges = true
        case .reloadOrdered(let node):
            logger.notice("node \(node) asked all members of the ring to reload corosync.conf")
            beginReload(at: now)
        case .refusedPacket(let side, let proxy, let reason):
            guard let others = refusals[side].admit(at: now) else { return }
            let text =
                """
                the \(side.name) proxy of node \(proxy) refused \
                \(reason)\(others > 0 ? "; \(others) more suppressed" : "")
                """
            logger.warning("\(text)", metadata: BridgeLogText.fields(node: proxy, side: side))
            events.add(.refused, side: side.name, text, at: WallClock.now())
        case .stopped: break
        }
    }
}
