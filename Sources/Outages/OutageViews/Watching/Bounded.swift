import Dissection
import OutageLedger

extension Moment {
    package init(_ packet: Dissection) { self.init(time: packet.time, frame: packet.frame) }
}

/// A list that stops growing at a limit, and counts what it had to leave out.
package struct Bounded<Element> {
    package private(set) var all: [Element] = []
    package private(set) var omitted = 0
    private let limit: Int

    package init(limit: Int = 10_000) { self.limit = limit }

    package mutating func append(_ element: Element) {
        if all.count < limit { all.append(element) } else { omitted += 1 }
    }

    /// Changes the latest element, unless a later one was left out.
    mutating func changeLast(_ change: (inout Element) -> Void) {
        if omitted == 0, !all.isEmpty { change(&all[all.count - 1]) }
    }
}

extension Bounded<Period> {
    /// Extends the latest period, or begins a new one after a gap longer than `pause`.
    package mutating func note(_ moment: Moment, pause: Int64) {
        if let last = all.last, moment.time - last.last.time <= pause {
            changeLast { $0.extend(to: moment) }
        } else {
            append(Period(moment))
        }
    }
}
