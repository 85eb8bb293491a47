import EngineKit
import TotemNode
import TotemWire

/// A period of a daemon's life in which its input is known.
struct TotemPassage<Dialect: TotemDialect> {
    /// The daemon's state at the start of the passage.
    enum Beginning {
        /// It was started.
        case start
        /// It was in an idle ring, whose representative received the token at `visit` and released it as `token`.
        case rest(visit: Instant, token: OrfToken<Dialect>)
    }

    var beginning: Beginning
    /// The packets that the daemon received and sent.
    var events: ArraySlice<TotemRecording<Dialect>.Event>
    /// Whether a starting daemon formed a singleton ring, which leaves no trace on the wire, before it received packets
    /// from others.
    var isAloneFirst = false

    /// The same passage, with the last `count` packets received before the send event `index` moved after it. Nil if
    /// fewer arrived within `delay` before that event.
    func reading(_ count: Int, behind index: Int, within delay: Interval) -> TotemPassage? {
        guard case .sent(let packet) = events[index] else { return nil }
        var waiting: [Int] = []
        var position = index
        while position > events.startIndex, waiting.count < count {
            position -= 1
            guard packet.time - events[position].packet.time < delay else { return nil }
            if case .received = events[position] { waiting.append(position) }
        }
        guard waiting.count == count, let first = waiting.last else { return nil }
        var passage = self
        let unread = waiting.reversed().map { events[$0] }
        let dealtWith = (first...index).filter { !waiting.contains($0) }.map { events[$0] }
        passage.events.replaceSubrange(first...index, with: dealtWith + unread)
        return passage
    }

    /// The daemon's last `count` send events up to `index`, newest first.
    func sendings(_ count: Int, upTo index: Int) -> [Int] {
        var found: [Int] = []
        var position = index
        while position >= events.startIndex, found.count < count {
            if case .sent = events[position] { found.append(position) }
            position -= 1
        }
        return found
    }
}
