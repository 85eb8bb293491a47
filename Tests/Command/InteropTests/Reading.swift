import LaboratorySupport
import Synchronization

/// A program's output, of which each line is parsed only once, however often a test reads it.
final class Reading<Entry: Sendable>: Sendable {
    private struct State {
        var position = 0
        var entries: [Entry] = []
    }

    private let state = Mutex(State())
    private let parse: @Sendable (String) -> Entry?

    /// `parse` returns the entry for a line, or nil to skip it.
    init(_ parse: @escaping @Sendable (String) -> Entry?) { self.parse = parse }

    /// All entries in the output of `child` so far, in order.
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
