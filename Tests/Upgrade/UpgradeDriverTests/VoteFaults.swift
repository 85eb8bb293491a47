import BridgeDecisions
import BridgeStandby
import Bridging
import EngineKit
import UpgradeModel

/// The members at one moment of a move, and what a single fault makes of them.
///
/// Quorum is plain arithmetic here. Whether a bridge fences or takes over is decided by the product's own machines.
struct VoteState: Hashable {
    struct Member: Hashable {
        var id: UInt32
        var side: SideID
        var votes: UInt32
        /// Those with which it would boot.
        var storedVotes: UInt32
        var services: Set<String>
    }

    enum Fault: Hashable {
        case death(UInt32)
        case reboot(UInt32)
        case bridgeLost
        /// The partition with the first member.
        case split(Set<UInt32>)
    }

    struct Result {
        /// The members that have quorum once the bridges have acted.
        var quorate: Set<UInt32> = []
        /// The partitions from which any daemon fences.
        var fencing: [Set<UInt32>] = []
    }

    var configured: [UInt32: UInt32]
    var members: [Member]
    /// The nodes of the active bridge and of the standby.
    var bridges: [UInt32]

    /// The control.
    var unshifted: VoteState {
        var state = self
        for index in members.indices {
            state.members[index].votes = configured[members[index].id, default: 0]
            state.members[index].storedVotes = state.members[index].votes
        }
        return state
    }

    var faults: [Fault] {
        let ids = members.map(\.id)
        let splits = (0..<1 << max(0, ids.count - 1)).dropLast().map { bits in
            Fault.split(Set(ids.indices.filter { $0 == 0 || bits >> ($0 - 1) & 1 == 1 }.map { ids[$0] }))
        }
        return ids.map(Fault.death) + ids.map(Fault.reboot) + [.bridgeLost] + splits
    }

    func result(of fault: Fault) -> Result {
        var state = self
        let all = Set(members.map(\.id))
        var partitions = [all]
        switch fault {
        case .death(let id): partitions = [all.subtracting([id])]
        case .split(let half): partitions = [half, all.subtracting(half)]
        case .bridgeLost: state.bridges = []
        case .reboot(let id):
            for index in members.indices where members[index].id == id {
                state.members[index].votes = members[index].storedVotes
            }
        }
        var result = Result()
        for partition in partitions {
            let takesOver = state.standbyFences(in: partition)
            let isBridged = state.bridges.first.map(partition.contains) == true || takesOver
            let groups = isBridged ? [partition] : SideID.allCases.map { state.ids(on: $0).intersection(partition) }
            let quorate = groups.filter(state.hasQuorum).reduce(Set<UInt32>()) { $0.union($1) }
            result.quorate.formUnion(quorate)
            let hasVictim = SideID.allCases.contains { side in
                !ids(on: side).isDisjoint(with: quorate) && !ids(on: side).isSubset(of: partition)
            }
            if hasVictim || takesOver || isBridged && state.bridgeFences(in: partition) {
                result.fencing.append(partition)
            }
        }
        return result
    }

    func hasMajority(_ ids: Set<UInt32>) -> Bool { 2 * total(ids) > total(Set(members.map(\.id))) }

    private func total(_ ids: Set<UInt32>) -> UInt32 {
        members.filter { ids.contains($0.id) }.map(\.votes).reduce(0, +)
    }
    private func hasQuorum(_ ids: Set<UInt32>) -> Bool { 2 * total(ids) > configured.values.reduce(0, +) }
    private func ids(on side: SideID) -> Set<UInt32> { Set(members.filter { $0.side == side }.map(\.id)) }

    // MARK: The product's machines

    private static let delay = Interval.seconds(15)
    private static let hello = Interval.seconds(5)

    /// The active bridge's, which has seen the visited node leave.
    private var fencingMachine: FencingMachine {
        let rules = FencingMachine.Rules(
            votes: PresentVotes(configured: configured),
            methods: configured.mapValues { _ in 1 },
            delay: Self.delay
        )
        var machine = FencingMachine(rules)
        for id in configured.keys where !members.contains(where: { $0.id == id }) {
            machine.memberUp(id, on: .legacy)
            machine.memberDown(id, .left, on: .legacy)
        }
        for member in members { machine.memberUp(member.id, on: member.side) }
        var evidence = FencingMachine.Evidence()
        evidence.votes = Dictionary(uniqueKeysWithValues: members.map { ($0.id, $0.votes) })
        _ = machine.advance(to: .zero, evidence)
        return machine
    }

    /// What `ringbridge status` reports.
    var shift: ShiftedVotes? {
        let machine = fencingMachine
        return machine.votes.shift(among: Set(machine.records.keys)) { "n\($0)" }
    }

    private func bridgeFences(in partition: Set<UInt32>) -> Bool {
        var machine = fencingMachine
        for member in members where !partition.contains(member.id) {
            machine.memberDown(member.id, .died, on: member.side)
        }
        var evidence = FencingMachine.Evidence()
        evidence.answering = PerSide(both: partition)
        evidence.isListening = PerSide(both: true)
        return (1...20).contains { machine.advance(to: .zero + .seconds($0), evidence) != nil }
    }

    /// Whether the standby calls itself ready, and whether it fences the active bridge's node once it hears only
    /// `partition`.
    func standby(in partition: Set<UInt32>) -> (isReady: Bool, fences: Bool) {
        guard bridges.count == 2 else { return (false, false) }
        var pair = zip([Seat.first, .second], bridges.reversed()).map { seat, peer in
            let votes = PresentVotes(configured: configured)
            var rules = StandbyRules(seat: seat, votes: votes, delay: Self.delay, helloPeriod: Self.hello)
            (rules.peerNode, rules.methods) = (peer, 1)
            return StandbyMachine(rules, session: UInt64(peer), at: .zero)
        }
        let fencing = fencingMachine
        pair[0].briefing = Briefing(nodes: fencing.records, configVersion: 1, ringSequences: [:], isHealthy: true)
        pair[0].briefing?.votes = fencing.votes.seen
        var isReady = false
        for second in Int64(1)...45 {
            let now = Instant.zero + .seconds(second)
            let isWhole = second <= 10
            for member in members where isWhole || partition.contains(member.id) {
                pair[1].overhear(member.id, on: member.side, at: now)
            }
            if pair[1].advance(to: now) != nil { return (isReady, true) }
            guard isWhole else { continue }
            _ = pair[0].advance(to: now)
            pair[1].receive(pair[0].heartbeat(at: now), at: now)
            pair[0].receive(pair[1].heartbeat(at: now), at: now)
            isReady = pair[1].state == .ready && !pair[1].needsActiveHost(at: now)
        }
        return (isReady, false)
    }

    private func standbyFences(in partition: Set<UInt32>) -> Bool {
        bridges.count == 2 && !partition.contains(bridges[0]) && partition.contains(bridges[1])
            && standby(in: partition).fences
    }
}
