/// The state of the capture at one moment, from which a later check can tell what has happened since.
struct CmanMark {
    var time: Double
    /// Of the sender: equal while the capture has every one of its sequence numbers.
    var run: Int
    /// Of all senders: the gaps in their sequence numbers.
    var gaps: Int
    /// The signs that a node has failed or left.
    var troubles: Int
    /// The transitions that were started.
    var starts: Int
}

/// What a complaint rests on, and so when it counts.
enum CmanGround {
    /// The sender's own packets.
    case own
    /// Also the packets of other nodes. It does not count shortly after another node has broken a requirement.
    case others
    /// Also that the capture has missed no numbered message since then, which the next few seconds will show.
    case complete(since: CmanMark)
    /// Also that those seconds bring no excuse.
    case unless(() -> Bool, since: CmanMark)
    /// That many packets without a sequence number of their own are absent in a row.
    case absences(Int)
}

/// The complaints against the senders of one cluster, until the capture has proved or dismissed them.
final class CmanVerdicts {
    private struct Charge {
        let peer: CmanPeer
        let requirements: [CmanRequirement]
        let frame: Int
        let time: Double
        let complaint: String
        let ground: CmanGround
    }

    private struct Conviction {
        let frame: Int
        let complaint: String
        var count = 1
    }

    private static let mostPending = 256
    /// A wrong packet can mislead the checks of other nodes for this many seconds.
    private static let contagion = 30.0
    /// The highest chance of an explanation by loss at which absences still count.
    private static let highestDoubt = 5e-5

    /// The gaps in the senders' sequence numbers.
    var gaps = 0
    /// The packets that the capture has, and those that it has evidently missed.
    var numbered = 0
    var acknowledgements = 0
    var missed = 0

    let ledger: Ledger<CmanRequirement>
    private var pending: [Charge] = []
    /// The longest absence for each sender and first requirement.
    private var absences: [Charge] = []
    private var convictions: [CmanPeer: [CmanRequirement: Conviction]] = [:]
    /// The two senders that were convicted last.
    private var culprits: [(peer: CmanPeer, time: Double)] = []

    init(_ ledger: Ledger<CmanRequirement>) { self.ledger = ledger }

    var hasPending: Bool { !pending.isEmpty }

    @inline(never)
    func charge(
        _ peer: CmanPeer,
        _ requirements: [CmanRequirement],
        on ground: CmanGround,
        at place: (frame: Int, time: Double),
        _ complaint: String
    ) {
        let charge = Charge(
            peer: peer,
            requirements: requirements,
            frame: place.frame,
            time: place.time,
            complaint: complaint,
            ground: ground
        )
        if case .own = ground { return convict(charge) }
        guard !isMisled(charge) else { return }
        switch ground {
        case .own, .others: convict(charge)
        case .complete(let mark), .unless(_, let mark):
            if mark.gaps == gaps, pending.count < Self.mostPending { pending.append(charge) }
        case .absences(let count):
            let index = absences.firstIndex { $0.peer === peer && $0.requirements == requirements }
            guard let index else { return absences.append(charge) }
            if case .absences(let earlier) = absences[index].ground, earlier < count { absences[index] = charge }
        }
    }

    /// Decides the charges that were made before `time`, which `peers` have had the chance to refute.
    func decide(before time: Double, among peers: [CmanPeer], isFinal: Bool = false) {
        while let charge = pending.first, charge.time < time {
            pending.removeFirst()
            let silent = peers.filter { $0.numberedAt <= charge.time && $0 !== charge.peer }
            // An acknowledgement of an unseen message is a gap that only its sender's next packet would show.
            guard silent.allSatisfy({ $0.life.claims.isEmpty }), !isMisled(charge) else { continue }
            let mayBeAlive = { (peer: CmanPeer) in
                !peer.life.isGoing && charge.time - peer.numberedAt < CmanTiming.heardAgain
            }
            switch charge.ground {
            case .complete(let mark) where mark.gaps == gaps && !(isFinal && silent.contains(where: mayBeAlive)):
                convict(charge)
            case .unless(let isExcused, let mark) where mark.gaps == gaps && !isFinal && !isExcused():
                convict(charge)
            default: break
            }
        }
    }

    func hasCulprit(besides peer: CmanPeer) -> Bool { culprits.contains { $0.peer !== peer } }

    private func isMisled(_ charge: Charge) -> Bool {
        culprits.contains { $0.peer !== charge.peer && $0.time > charge.time - Self.contagion }
    }

    private func convict(_ charge: Charge) {
        culprits = culprits.filter { $0.peer !== charge.peer }.suffix(1) + [(charge.peer, charge.time)]
        for requirement in Set(charge.requirements) {
            if convictions[charge.peer]?[requirement] != nil {
                convictions[charge.peer]?[requirement]?.count += 1
            } else {
                let conviction = Conviction(frame: charge.frame, complaint: charge.complaint)
                convictions[charge.peer, default: [:]][requirement] = conviction
            }
        }
    }

    /// Enters the convictions into the ledger. Only now are the ids of all senders known.
    func finish(_ peers: [CmanPeer]) {
        decide(before: .infinity, among: peers, isFinal: true)
        for charge in absences {
            // A node that has died owes nothing.
            guard case .absences(let count) = charge.ground, charge.peer.heardAt >= charge.time else { continue }
            let ofOthers = peers.reduce(0) { $0 + ($1 === charge.peer ? 0 : $1.absentAcks) }
            let loss = Double(missed + ofOthers + 1) / Double(missed + numbered + 1)
            let chance = (0..<min(count, 64)).reduce(Double(acknowledgements + count)) { chance, _ in chance * loss }
            if chance < Self.highestDoubt { convict(charge) }
        }
        for peer in peers {
            for (requirement, conviction) in convictions[peer] ?? [:] {
                for _ in 0..<conviction.count {
                    ledger.fail(requirement, of: peer.sender, in: conviction.frame, conviction.complaint)
                }
            }
        }
        discard()
    }

    func discard() { (pending, absences, convictions, culprits) = ([], [], [:], []) }
}
