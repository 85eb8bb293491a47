/// What one capture or one log shows about two hosts for some time.
package struct Contact {
    package enum State {
        /// Packets passed in both directions, and corosync or cman accepted them.
        case worked
        /// Packets of `from` reached the interface of `to`. A firewall may still have dropped them.
        case arrived
        /// Nothing of `from` reached `to`, although a running node would have sent something.
        case silent
        /// `from` sent, and the capture of `to` has none of it.
        case lost
        /// `from` asked `to`, and no answer came back.
        case unanswered
        /// The requests of `from` reached the interface of `to`, which did not answer.
        case ignored
        /// `from` logged that its link to `to` was down.
        case linkDown
        /// The ring of `from` was at rest without `to`. A member that heard `to` would have tried to admit it.
        case apart

        package var isFailure: Bool { self != .worked && self != .arrived }
    }

    /// What a loss is about.
    package enum Packets {
        case any
        /// Nothing else was sent meanwhile.
        case multicast
        /// The requests came the other way, and arrived.
        case arpAnswers
    }

    package let from: Host
    package let to: Host
    package let state: State
    /// Nil for the pair as a whole: a failure of all links, or a contact on any.
    package var link: Int?
    package var since: Sighting
    package var until: Int64
    /// When the contact last worked before a failure; nil if the source does not show that it ever did.
    package var lastWorked: Int64?
    /// Whether the source ends before the state does.
    package var isOpen: Bool
    package var packets = Packets.any

    package init(
        _ state: State,
        from: Host,
        to: Host,
        link: Int? = nil,
        since: Sighting,
        until: Int64,
        lastWorked: Int64? = nil,
        isOpen: Bool = false
    ) {
        self.state = state
        self.from = from
        self.to = to
        self.link = link
        self.since = since
        self.until = max(until, since.time)
        self.lastWorked = lastWorked.map { min($0, since.time) }
        self.isOpen = isOpen
    }

    package var pair: Pair { Pair(from, to) }

    /// What is left of it outside these times, which are in the order of their beginnings.
    package func outside(_ times: [(from: Int64, until: Int64)]) -> [Contact] {
        var parts: [Contact] = []
        var rest = self
        for time in times where time.until >= rest.since.time && time.from <= rest.until {
            if time.from > rest.since.time {
                parts.append(rest)
                parts[parts.count - 1].until = time.from
                parts[parts.count - 1].isOpen = false
            }
            guard time.until < rest.until else { return parts }
            rest.since = since.dated(time.until)
            if state.isFailure { rest.lastWorked = time.until }
        }
        return parts + [rest]
    }
}

/// A time in which two hosts had no working contact, by all sources together.
package struct Break {
    package let pair: Pair
    /// Nil if no link was left.
    package let link: Int?
    /// It began between these two times. The first is nil if no source shows a contact before.
    package var earliest: Int64?
    package var since: Int64
    package let until: Int64
    /// Whether no source shows its end.
    package var isOpen: Bool
    /// In order of time.
    package let contacts: [Contact]

    /// The breaks that the failures among `contacts` make, in order of time.
    package static func all(of contacts: [Contact]) -> [Break] {
        struct Key: Hashable {
            var pair: Pair
            var link: Int?
        }
        var breaks: [Break] = []
        let failures = contacts.filter(\.state.isFailure).sorted { $0.since.time < $1.since.time }
        for own in Dictionary(grouping: failures, by: { Key(pair: $0.pair, link: $0.link) }).values {
            var reach = own[0].until
            let runs = own.runs { _, next in
                defer { reach = max(reach, next.until) }
                return next.since.time <= reach + ClockTime.resolution
            }
            breaks += runs.map(Break.init)
        }
        return breaks.sorted { ($0.since, $0.pair, $0.link ?? -1) < ($1.since, $1.pair, $1.link ?? -1) }
    }

    private init(_ contacts: [Contact]) {
        let (first, last) = (contacts[0].since.time, contacts.reduce(0) { max($0, $1.until) })
        self.contacts = contacts
        pair = contacts[0].pair
        link = contacts[0].link
        since = first
        until = last
        // The direction that outlasts the other does not date the break.
        earliest = contacts.compactMap(\.lastWorked).filter { $0 <= first }.max()
        isOpen = contacts.contains { $0.isOpen && $0.until >= last - ClockTime.resolution }
    }

    package var onset: Int64 { earliest ?? since }
}

extension Wording {
    /// What a contact says, without its time and source.
    package func phrase(_ contact: Contact) -> String {
        let (from, to) = (host(contact.from), host(contact.to))
        let packets =
            contact.packets == .multicast ? "multicast packets" : contact.packets == .any ? "packets" : "ARP answers"
        let text =
            switch contact.state {
            case .worked: "\(from) reached \(to)"
            case .arrived: "the packets of \(from) arrived at \(to)"
            case .silent: "nothing from \(from) arrived at \(to)"
            case .lost: "the \(packets) that \(from) sent did not arrive at \(to)"
            case .unanswered: "\(from) got no answer from \(to)"
            case .ignored: "the packets of \(from) arrived at \(to), which did not answer them"
            case .linkDown: "\(from) logged that it did not reach \(to)"
            case .apart: "the ring of \(from) was at rest without \(to)"
            }
        return text + (contact.link.map { " on link \($0)" } ?? "")
    }

    package func sentence(_ contact: Contact) -> String {
        let length = contact.until - contact.since.time
        let duration = hasTimes && length > 0 ? " for \(contact.isOpen ? "at least " : "")\(Self.duration(length))" : ""
        return phrase(contact) + duration + (contact.since.source.map { " (\($0.text))" } ?? "")
    }
}
