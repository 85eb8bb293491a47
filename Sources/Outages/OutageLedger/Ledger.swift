/// The facts of an input. It is written once, and has no word for a cause.
package struct Ledger {
    package enum Transport: String {
        case knet, udpu, udp, cman
    }

    /// What the readers of packets and logs fill in.
    package struct Draft {
        package var start: Moment
        package var end: Moment
        /// The hosts that are or should be members.
        package var members: Set<Host>
        package var timeouts: Timeouts
        package var transport: Transport?
        package var contacts: [Contact] = []
        package var events: [NodeEvent] = []
        package var rings: [Ring] = []
        package var facts: [Fact] = []
        package var soundPaths: [SoundPath] = []
        package var fences: [Fence] = []
        /// When each daemon sent or logged.
        package var activity: [Host: [Period]] = [:]
        package var runs: [Host: [LoggedRun]] = [:]
        /// The settings that are the same on all nodes.
        package var agreed: Set<Setting> = []
        package var sight = Sight()

        package init(start: Moment, end: Moment, members: Set<Host>, timeouts: Timeouts) {
            self.start = start
            self.end = end
            self.members = members
            self.timeouts = timeouts
        }
    }

    /// What the input could have shown.
    package struct Sight {
        package var hasCaptures = false
        package var recorders: Set<Host> = []
        package var writers: Set<Host> = []
        /// Whether the packets are encrypted or cut, so that only their sizes and times count.
        package var isUnreadable = false
        /// Whether a capture has other packets than UDP, and so would have ICMP errors.
        package var showsICMP = false
        /// The hosts whose logs would have the fencing of another.
        package var fenceWitnesses: Set<Host> = []
        /// Whether the packets have the messages of Pacemaker, if it runs.
        package var capturesFences = false
        /// By capture, the last packet before each gap between two of its files, and the first after it.
        package var holes: [Int: [(from: Moment, until: Moment)]] = [:]

        package func showsFence(of host: Host) -> Bool { capturesFences || fenceWitnesses.contains { $0 != host } }
    }

    package let start: Moment
    package let end: Moment
    package let members: Set<Host>
    package let timeouts: Timeouts
    /// Nil if the input does not show it.
    package let transport: Transport?
    package let sight: Sight
    /// These are in order of time.
    package let contacts: [Contact]
    package let breaks: [Break]
    package let events: [NodeEvent]
    package let rings: [Ring]
    package let facts: [Fact]
    package let fences: [Fence]
    package let soundPaths: [SoundPath]
    package let agreed: Set<Setting>
    private let runs: [Host: [LoggedRun]]
    private let activity: [Host: [Period]]
    private let contactsOfPair: [Pair: Intervals<Contact>]
    private let factsOfKind: [Fact.Kind: Intervals<Fact>]
    private let eventsOfHost: [Host: [NodeEvent]]

    package init(_ draft: Draft) {
        start = draft.start
        end = draft.end
        members = draft.members
        timeouts = draft.timeouts
        transport = draft.transport
        sight = draft.sight
        fences = draft.fences
        soundPaths = draft.soundPaths
        agreed = draft.agreed
        runs = draft.runs
        activity = draft.activity.mapValues { $0.joined(within: 0) }
        events = draft.events.sorted { ($0.time, $0.host, $0.text) < ($1.time, $1.host, $1.text) }
        facts = draft.facts.sorted { ($0.from, $0.text) < ($1.from, $1.text) }
        rings = draft.rings.sorted { $0.moment.time < $1.moment.time }
        let failures = Break.all(of: draft.contacts)
        // A contact needs both ends, so a failure that one source shows outweighs another that has not noticed it.
        let broken = Dictionary(grouping: failures, by: \.pair).mapValues { Intervals($0) { ($0.onset, $0.until) } }
        contacts = draft.contacts.flatMap { contact -> [Contact] in
            guard contact.state == .worked, let own = broken[contact.pair] else { return [contact] }
            let cuts = own.overlapping(contact.since.time, contact.until)
            return contact.outside(
                cuts.filter { $0.link == nil || $0.link == contact.link }.map { ($0.onset, $0.until) }
            )
        }
        .sorted { ($0.since.time, $0.from, $0.to, $0.link ?? -1) < ($1.since.time, $1.from, $1.to, $1.link ?? -1) }
        let byPair = Dictionary(grouping: contacts, by: \.pair).mapValues {
            Intervals($0) { ($0.since.time, $0.until) }
        }
        contactsOfPair = byPair
        breaks = failures.map { failure in
            var result = failure
            let later = failure.isOpen ? byPair[failure.pair]?.overlapping(failure.until + 1, .max) : nil
            if later?.contains(where: { $0.state == .worked && (failure.link ?? $0.link) == $0.link }) == true {
                result.isOpen = false
            }
            return result
        }
        factsOfKind = Dictionary(grouping: facts, by: \.kind).mapValues { Intervals($0) { ($0.from, $0.until) } }
        eventsOfHost = Dictionary(grouping: events, by: \.host)
    }

    package var pairs: [Pair] { contactsOfPair.keys.sorted() }

    package func contacts(of pair: Pair, _ from: Int64, _ until: Int64) -> [Contact] {
        contactsOfPair[pair]?.overlapping(from, until) ?? []
    }

    package func facts(_ kind: Fact.Kind, _ from: Int64 = .min, _ until: Int64 = .max) -> [Fact] {
        factsOfKind[kind]?.overlapping(from, until) ?? []
    }

    package func events(of host: Host, _ from: Int64 = .min, _ until: Int64 = .max) -> ArraySlice<NodeEvent> {
        (eventsOfHost[host] ?? []).from(from, by: \.time).prefix { $0.time <= until }
    }

    package func rings(_ from: Int64, _ until: Int64) -> ArraySlice<Ring> {
        rings.from(from, by: \.moment.time).prefix { $0.moment.time <= until }
    }

    /// Whether the host's daemon sent or logged within this time.
    package func ran(_ host: Host, _ from: Int64, _ until: Int64) -> Bool {
        from <= until && activity[host]?.from(from, by: \.last.time).first.map { $0.first.time <= until } == true
    }

    package func lastSign(of host: Host) -> Moment? { activity[host]?.last?.last }

    /// The run that the host's log is in at this time.
    package func run(of host: Host, at time: Int64) -> LoggedRun? {
        let own = runs[host] ?? []
        return own[..<own.from(time + 1, by: \.first).startIndex].last
    }
}
