import TotemWire

/// A set of members for as long as it lasted: a ring of Totem, or a generation of kernel cman.
struct Membership {
    /// What each member sends so that all can use a new membership, in that order.
    enum Step: CaseIterable {
        /// The list of its services, with which corosync begins.
        case serviceList
        /// One for each service of corosync or openais.
        case serviceBarrier
        /// The announcement of cman on Totem.
        case transition
        /// The end of the completion barrier of kernel cman.
        case completion

        var message: String {
            switch self {
            case .serviceList: "sync.service-build"
            case .serviceBarrier: "sync.barrier"
            case .transition: "cman.transition"
            case .completion: "COMPLETE of the transition's barrier"
            }
        }
    }

    /// Such as `ring 1.13` or `generation 4`.
    var name: String
    /// Tells the two sides of a bridge apart.
    var side: Side
    /// Ascending.
    var members: [UInt32]
    var begin: Double
    var end: Double
    /// Whether the capture has its formation, and so must have its synchronisation.
    var isFormedHere: Bool
    /// How often each member has taken each step.
    var steps: [Step: [UInt32: Int]] = [:]
    /// The messages of a ring that the capture has missed.
    var missing = 0

    enum Side: Hashable {
        case kernel
        case ring(port: UInt16)
    }

    var duration: Double { end - begin }
}

/// A node's departure, as the packets show it.
struct Exit {
    enum Manner {
        /// The others went on without it.
        case silent
        /// It sent a LEAVE.
        case announced
        /// Its LEAVE allowed the quorum to decrease.
        case removal
    }

    var at: Double
    var manner: Manner
}

extension CaptureTimeline {
    /// The copies of one LEAVE, and the LEAVE of cman and that of the ring below it, are this many seconds apart.
    private static let leaveSpread = 3.0

    /// In the order in which they began.
    var memberships: [Membership] {
        var spans: [RingID: ClosedRange<Double>] = [:]
        for presence in totem.presences {
            let span = spans[presence.ring] ?? presence.begin...presence.begin
            spans[presence.ring] = min(span.lowerBound, presence.begin)...max(span.upperBound, presence.end)
        }
        let rings = totem.rings.values.compactMap { ring in
            spans[ring.id].map { span in
                Membership(
                    name: "ring \(ring.id)",
                    side: .ring(port: ring.port),
                    members: members(of: ring.id).sorted(),
                    begin: span.lowerBound,
                    end: span.upperBound,
                    isFormedHere: ring.isFormedHere,
                    steps: ring.steps,
                    missing: ring.missing
                )
            }
        }
        return (rings + cman.generations).sorted { ($0.begin, $0.name) < ($1.begin, $1.name) }
    }

    /// Each time that `node` went, in order. `memberships` are the timeline's own.
    func exits(of node: UInt32, in memberships: [Membership]) -> [Exit] {
        let leaves = (cman.leaves + totem.cmanLeaves).filter { $0.node == node }
        var announced = leaves.map { Exit(at: $0.at, manner: $0.reason & 0xF == 3 ? .removal : .announced) }
        announced += totemLeaves.filter { $0.node == node }.map { Exit(at: $0.at, manner: .announced) }
        var exits: [Exit] = []
        for exit in announced.sorted(by: { $0.at < $1.at })
        where exit.at - (exits.last?.at ?? -.infinity) > Self.leaveSpread {
            exits.append(exit)
        }
        for (index, own) in memberships.enumerated() where own.members.contains(node) {
            let next = memberships[(index + 1)...].first {
                $0.side == own.side && !Set($0.members).isDisjoint(with: own.members)
            }
            // The last node but one leaves no membership behind, only a NODEDOWN.
            let death = cman.deaths.first { $0.node == node && $0.at > own.begin && $0.at <= next?.begin ?? .infinity }
            guard let at = death?.at ?? next.flatMap({ $0.members.contains(node) ? nil : $0.begin }),
                !exits.contains(where: { $0.manner != .silent && $0.at >= own.begin && $0.at <= at })
            else { continue }
            exits.append(Exit(at: at, manner: .silent))
        }
        return exits.sorted { $0.at < $1.at }
    }
}
