import LaboratorySupport
import Synchronization

/// What a program has said, of which each line is read once, however often a test asks.
final class Reading<Entry: Sendable>: Sendable {
    private struct State {
        var position = 0
        var entries: [Entry] = []
    }

    private let state = Mutex(State())
    private let parse: @Sendable (String) -> Entry?

    /// `parse` gives what a line means, or nil where it means nothing.
    init(_ parse: @escaping @Sendable (String) -> Entry?) { self.parse = parse }

    /// Everything that `child` has said so far, in order.
    func entries(of child: TestProcess) -> [Entry] {
        state.withLock { state in
            let lines = child.lines(since: state.position)
            state.position += lines.count
            for line in lines {
                if let entry = parse(line) { state.entries.append(entry) }
            }
            return state.entries
        }
    }
}
