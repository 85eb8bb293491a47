import Configuration
import Reporting

/// Collects what the administrator must know about a conversion.
final class ConversionLog {
    /// The kinds of notes, in the order of the report.
    enum Topic: CaseIterable {
        /// It can cost data.
        case danger
        /// A service can be down where it was not.
        case downtime
        /// Any other difference in how services are placed, checked or recovered.
        case behaviour
        case task, changed, omitted, converted
        /// A task that `ringbridge upgrade` performs.
        case manualStep

        fileprivate var heading: String {
            switch self {
            case .danger, .downtime, .behaviour: "Behaves differently, the most costly first"
            case .task: "To do"
            case .changed: "Other changes"
            case .omitted: "Not carried over"
            case .converted: "Converted"
            case .manualStep: "To do only without `ringbridge upgrade`"
            }
        }
    }

    /// How much of a task a gate of `ringbridge upgrade` checks.
    enum Coverage: Hashable {
        case none, all
        case allBut(String)
    }

    private struct Note: Hashable {
        var topic: Topic
        var text: String
        var coverage: Coverage
    }

    private let file: String
    private var notes: [Note] = []
    private var lines: [Note: Set<Int>] = [:]
    private var refusals: [ConfigurationError] = []
    private var refused: Set<String> = []

    init(file: String) { self.file = file }

    /// Equal notes are printed once, with all of their lines.
    func note(_ topic: Topic, _ line: Int?, _ text: String, covering coverage: Coverage = .none) {
        let note = Note(topic: topic, text: text, coverage: coverage)
        if lines[note] == nil {
            notes.append(note)
            lines[note] = []
        }
        if let line { lines[note]?.insert(line) }
    }

    /// The same for a place that may be in another file.
    func note(_ topic: Topic, at place: ConfigurationPlace, _ text: String, covering coverage: Coverage = .none) {
        guard place.file != file else { return note(topic, place.line, text, covering: coverage) }
        note(topic, nil, "\(place.file)\(place.line.map { ", line \($0)" } ?? ""): \(text)", covering: coverage)
    }

    /// Records an obstacle. The conversion goes on, so that one run finds them all.
    func refuse(_ line: Int?, _ problem: String, remedy: String) {
        refuse(at: ConfigurationPlace(file: file, line: line), problem, remedy: remedy)
    }

    /// A definition has the same obstacle at each reference to it, and is named once.
    func refuse(at place: ConfigurationPlace, _ problem: String, remedy: String) {
        guard refused.insert("\(place.file):\(place.line ?? 0):\(problem)").inserted else { return }
        refusals.append(ConfigurationError(place, problem, remedy: remedy))
    }

    func throwRefusals() throws(ConfigurationError) {
        if let error = ConfigurationError(refusals.sorted { ($0.place.line ?? 0) < ($1.place.line ?? 0) }) {
            throw error
        }
    }

    /// The notes, escaped for a terminal.
    func report(withManualSteps: Bool) -> String {
        var text = ""
        var heading = ""
        for note in notes(on: Topic.allCases) where withManualSteps || note.topic != .manualStep {
            if note.topic.heading != heading { text += "\(note.topic.heading):\n" }
            heading = note.topic.heading
            text += "  \(place(of: note))\(note.text.visible)\n"
        }
        return text
    }

    /// The first section of the report.
    var differences: [Finding] {
        notes(on: [.danger, .downtime, .behaviour]).map { note in
            let text = place(of: note, in: " of cluster.conf") + note.text
            return Finding(note.topic == .behaviour ? .notice : .warning, about: "behaviour", text)
        }
    }

    /// The tasks, or their parts, that are left to the administrator also in `ringbridge upgrade`.
    var uncheckedTasks: [String] {
        notes.filter { $0.topic == .task }.compactMap { note in
            let origin = place(of: note, in: " of cluster.conf")
            return switch note.coverage {
            case .none: origin + note.text
            case .allBut(let rest): origin + rest
            case .all: nil
            }
        }
    }

    private func notes(on topics: [Topic]) -> [Note] { topics.flatMap { topic in notes.filter { $0.topic == topic } } }

    private func place(of note: Note, in file: String = "") -> String {
        let numbers = lines[note, default: []].sorted().map { "\($0)" }
        return numbers.isEmpty ? "" : "line\(numbers.count == 1 ? "" : "s") \(Phrase.list(numbers))\(file): "
    }
}
