import CmanNode
import EngineKit
import Sides
import VirtualNetworking

/// Why a run that loses a healthy kernel does not fail (docs/internals/simulation.md#kernels-beside-a-failing-bridge).
public enum KernelLoss: String, Sendable, Hashable, CaseIterable {
    /// The datagrams show that a stale acknowledgement made another kernel drop it.
    case staleAcknowledgement
    /// Kernels lose it during another kernel's join without the bridge too.
    case withoutBridge
    /// Kernels lose it too, but only from a state that the bridge had a part in: a join that has begun.
    case interruptedJoin
    /// Its timers are such that kernels lose it too if the proxies lose power.
    case shortTimeout
}

/// The bridge's replacement in a control run.
enum Control {
    /// Nothing: to the other nodes, the proxies are members that have lost power. Used only where a fault silences the
    /// bridge anyway.
    case powerFailure
    /// Kernels on the same host replace the proxies that are members.
    case kernels
    /// Kernels replace all proxies. One that is about to accuse a healthy member, as any kernel behind a bad link does,
    /// is stopped instead.
    case restrainedKernels
}

extension BridgedCluster {
    /// Notes whether `fault` silences the bridge for all native legacy members.
    func noteOutage(by fault: Fault) {
        switch fault {
        case .crash(count), .pause(count), .isolate([count]): outages.append(network.now)
        case .block(count, let machine): cutOff(machine)
        case .link(let profile, count, let machine):
            if profile.loss < 1 { outOfReach.remove(machine) } else { cutOff(machine) }
        case .heal: outOfReach.removeAll()
        default: break
        }
    }

    private func cutOff(_ machine: Int) {
        outOfReach.insert(machine)
        let members = legacyHosts.filter { $0.engine?.state == .member || $0.engine?.isInTransition == true }
        if members.allSatisfy({ outOfReach.contains($0.number) }) { outages.append(network.now) }
    }

    /// Whether the native legacy members and the proxies in their view agree on it, and none of them is in a
    /// transition.
    var isSettled: Bool {
        func view(_ node: CmanNode) -> [UInt32] { node.members.filter { $0.state == .member }.map(\.id) }
        let natives = legacyHosts.compactMap(\.engine).filter { $0.state == .member || $0.isInTransition }
        guard let first = natives.first else { return false }
        let proxies = view(first).filter(proxied.contains).map { id in bridge?.legacyEngines.first { $0.id == id } }
        return (natives + proxies).allSatisfy { node in
            node.map { $0.state == .member && $0.generation == first.generation && view($0) == view(first) } ?? false
        }
    }
}

extension BridgedScenario {
    /// A disagreement about a new node shows at the next HELLO, and costs a node in the transition that follows.
    private static let wakeOfJoin = Interval.seconds(60)

    /// The kernel's own bug behind `loss`, if there is evidence for one.
    func excuse(for loss: Loss, outages: [Instant], seed: UInt64, script: Script<BridgedCommand>) -> KernelLoss? {
        if loss.hasStaleAcknowledgement { return .staleAcknowledgement }

        /// The first loss of a control run, if it is the same.
        func repetition(_ control: Control, at time: Instant) -> Loss? {
            let cluster = play(seed: seed, script: script, tap: nil, control: (control, time))
            guard control == .restrainedKernels || cluster.wasSettledAtControl else { return nil }
            cluster.run(atMost: (Self.stability + Self.aftermath * 2) * timeScale(seed: seed)) { !$0.losses.isEmpty }
            cluster.noteHangingMembers()
            return cluster.losses.first.flatMap { $0.node == loss.node && $0.manner == loss.manner ? $0 : nil }
        }

        if loss.manner == .dropped(.dead), timers(seed: seed)?.canStarveHellos == true,
            outages.contains(where: { $0 < loss.time && repetition(.powerFailure, at: $0) != nil })
        {
            return .shortTimeout
        }
        // Clients that hang without a master have given way to each other, which the bridge has to resolve.
        guard let join = loss.join, loss.manner != .hangs(isMaster: false) else { return nil }

        func repeats(_ control: Control, at time: Instant) -> Bool {
            guard let began = repetition(control, at: time)?.join?.began else { return false }
            return control == .restrainedKernels ? began == join.began : began > time
        }

        let faults = script.steps.compactMap { step in if case .fault = step.action { step.time } else { nil } }
        let earlier =
            faults.filter { $0 < join.began && $0 > Instant.zero + Self.formation / 2 } + [join.began - .seconds(1)]
        if outages.contains(where: { $0 < join.began && repeats(.powerFailure, at: $0) })
            || Set(earlier).sorted(by: >).contains(where: { repeats(.kernels, at: $0) })
        {
            return .withoutBridge
        }
        guard loss.manner == .hangs(isMaster: true) || join.ended.map({ loss.time - $0 < Self.wakeOfJoin }) ?? true
        else { return nil }
        // The barrier takes a few round trips after ENDTRANS.
        let span = join.began...(join.ended.map { $0 + .milliseconds(50) } ?? join.began + Self.stability)
        let moments = Set([join.began] + faults.filter(span.contains)).sorted()
        return moments.contains { repeats(.restrainedKernels, at: $0) } ? .interruptedJoin : nil
    }
}
