import TotemWire

/// Something that packets or logs show about some hosts at some time. It states a fact; its sign says what that implies.
struct Observation {
    var sign: Sign
    /// Empty if the evidence does not show whom it concerns.
    var hosts: [Host]
    var from: Int64
    var until: Int64
    /// The fact, as a sentence.
    var text: String
    var frames: [Int]
    /// Whether it lasts until the evidence ends.
    var isOpen = false
    /// Whether it is about breaks that no packets show.
    var isOnlyLogged = false
    /// Whether the fault may as well be on another host, from which `hosts` only suffer.
    var mayBeBystanders: Bool
    /// Whether its causes or its hosts are only a guess from circumstances, such as sizes, rhythms or the absence of other signs.
    var isInferred: Bool
    var links: [Int] = []
    /// The settings that may differ, if the cause is a mismatch.
    var settings: [Setting] = []
    var suggests: Set<Cause>
    /// Includes what it suggests.
    var admits: Set<Cause>

    init(_ sign: Sign, _ hosts: [Host], from: Moment, until: Moment? = nil, _ text: String) {
        (self.sign, self.hosts, self.text) = (sign, hosts, text)
        (self.from, self.until) = (from.time, max(from.time, until?.time ?? 0))
        frames = [from.frame, until?.frame ?? 0].filter { $0 > 0 }
        (mayBeBystanders, isInferred) = (sign == .excluded, sign.isCircumstantial)
        let meaning = sign.meaning
        (suggests, admits) = (meaning.suggests, meaning.admits.union(meaning.suggests))
        if sign == .pairApart { settings = [.nodelist] }
    }

    /// The same, marked as a guess.
    var inferred: Observation { with { $0.isInferred = true } }

    func with(_ change: (inout Observation) -> Void) -> Observation {
        var changed = self
        change(&changed)
        changed.admits.formUnion(changed.suggests)
        return changed
    }
}

/// One host got no answer from another. Which of them is at fault follows from all breaks of that time together: see `Connectivity`.
struct Break {
    enum Manner {
        /// Nothing at all came from the target.
        case silent
        /// The target is heard, and gets answers to its own pings.
        case oneWay
        /// The target is heard, and its own pings go unanswered too.
        case mutual
        /// A log says so.
        case logged
    }

    var asker: Host
    var target: Host
    var manner: Manner
    /// The link, if another one still worked.
    var link: Int?
    /// The last sign that the two were in touch; nil if the evidence has none.
    var lastContact: Moment?
    /// The first sign that they were not.
    var onset: Moment
    var until: Moment
    var isOpen: Bool
}

/// The members of a ring from some moment on.
struct View {
    var moment: Moment
    /// The ring id as findings give it; nil if the change is inferred.
    var ring: String?
    var id: RingID?
    var members: [Host]
    var joined: [Host] = []
    var left: [Host] = []
    /// Whether a log has it, which also says whether there was quorum.
    var isLogged = false
    /// Whether the ring may have ended before its votes were counted.
    var isBrief = false
}

/// Something that happened to the cluster because of a fault.
struct Consequence {
    enum Kind: String {
        case splitBrain = "split-brain"
        case quorumLost = "quorum-lost"
        case quorumAtRisk = "quorum-at-risk"
        case fencingFailed = "fencing-failed"
        case nodeFenced = "node-fenced"
        case ringStalled = "ring-stalled"
        case membershipChanged = "membership-changed"
        case nodeRejoined = "node-rejoined"
        case quorumRegained = "quorum-regained"
    }

    var kind: Kind
    var moment: Moment
    /// Whom it happened to.
    var hosts: [Host] = []
    var text: String
    /// How often it happened, if repeats are folded into it.
    var count = 1
}

/// All that is known, on one timeline, whether it comes from packets or from logs.
struct Evidence {
    var observations: [Observation] = []
    var breaks: [Break] = []
    /// The pairs of hosts whose contact the evidence can show at all.
    var visiblePairs: Set<Pair> = []
    var views: [View] = []
    var consequences: [Consequence] = []
    var start = Moment(time: 0)
    var end = Moment(time: 0)
}

/// Two hosts, in no order.
struct Pair: Hashable {
    let low: Host
    let high: Host

    init(_ one: Host, _ other: Host) { (low, high) = (min(one, other), max(one, other)) }
}
