import Bridging
import EngineKit
import TotemNode

/// Without a `Checkpoint`, a Totem proxy joins again like a restarted daemon. If all are back before the consensus
/// timeout, the next ring has the same members, and votequorum never misses a vote.
extension RingSide {
    var presumption: Presumption? { ring.presumption }
    var revision: UInt64 { ring.revision }
    var resumeOutcome: ResumeOutcome? { nil }

    /// A ring has no heirs, but its members may have held their messages since the previous process ended.
    mutating func beginSuccession(at now: Instant, into effects: inout BridgeEffects) {
        ring.stalls.absence = ring.configuration.downtime.map { now - $0 }
    }

    mutating func presumeMembers(of state: ResumeState, at now: Instant) {
        // As long as a running proxy can take to give up a silent member.
        let timers = ring.configuration.totem.timers
        ring.presumption = Presumption(state.ringMembers, until: now + timers.token + timers.consensus * 3 / 2)
        ring.checkpoint = ring.presumption == nil || state.progress == nil ? nil : state.checkpoint
        ring.journal = ring.checkpoint == nil ? nil : state.journal
        for member in state.ringMembers {
            ring.natives[member.id] = member.native
            if ring.checkpoint == nil { ring.parted.insert(member.id) }
            for port in member.ports { ring.listeners[port, default: []].insert(member.id) }
            reports += member.reports
        }
    }

    mutating func endPresumption(at now: Instant) {
        giveUpPresumedMembers(except: [])
        reportChanges(at: now)
    }

    /// Ends the presumption once a proxy has synchronised with a native member, which would have brought the others
    /// along. Before that, cman knows only some of them.
    mutating func reviewPresumption(among present: Set<UInt32>, at now: Instant) {
        guard let presumption else { return }
        let hasMet = ring.all.contains { isReady($0) && !presumption.members.isDisjoint(with: members(knownTo: $0)) }
        if hasMet || presumption.deadline <= now { giveUpPresumedMembers(except: present) }
    }

    private mutating func giveUpPresumedMembers(except present: Set<UInt32>) {
        for node in presumption?.members.subtracting(present) ?? [] {
            ring.farewells[node] = ring.farewells[node] ?? .unobserved
        }
        ring.presumption = nil
        ring.checkpoint = nil
        ring.journal = nil
        ring.isStale = true
    }

    func record(in state: inout ResumeState) { state.ringSequences = ring.ringSequences }
}
