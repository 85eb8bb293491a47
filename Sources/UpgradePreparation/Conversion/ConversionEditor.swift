import Configuration
import Reporting

/// Changes a corosync.conf key by key, and notes what it did.
struct ConversionEditor {
    let settings: CorosyncSettings
    var lines: ConfigurationLines
    private(set) var notes: [ConversionNote] = []
    /// What is new in section totem.
    private var additions: [String] = []

    init(_ settings: CorosyncSettings, text: String) {
        self.settings = settings
        lines = ConfigurationLines(text)
    }

    mutating func note(_ kind: ConversionNote.Kind, _ place: ConfigurationPlace, _ text: String) {
        notes.append(ConversionNote(kind: kind, place: place, text: text))
    }

    /// Notes something of the whole file.
    mutating func note(_ kind: ConversionNote.Kind, _ text: String) { note(kind, settings.place, text) }

    /// Gives `key` of section totem a value, in the line where it stands already. `comment` is for those who read the new file.
    mutating func set(_ key: String, _ value: String, comment: String? = nil, because reason: String) {
        let comments = comment.map { ["# \($0)"] } ?? []
        let found = entries(key)
        guard let last = found.last, let line = last.place.line else {
            additions += comments + ["\(key): \(value)"]
            return note(.changed, "\(key): \(value) is new: \(reason)")
        }
        guard last.value != value else { return }
        remove(found.dropLast())
        lines.replace(line, with: comments + ["\(key): \(value)"])
        note(.changed, last.place, "\(key): \(last.value) becomes \(value): \(reason)")
    }

    /// Takes `key` out of section totem. `kind` says whether something else took its place.
    mutating func leaveOut(_ key: String, as kind: ConversionNote.Kind = .leftOut, because reason: String) {
        let found = entries(key)
        remove(found[...])
        if let last = found.last { note(kind, last.place, "\(key): \(last.value): \(reason)") }
    }

    /// Adds lines to section totem.
    mutating func addToTotem(_ more: [String]) { additions += more }

    /// The text with all changes.
    func finished() -> String {
        var lines = lines
        if let totem = settings.root.sections.first(where: { $0.name == "totem" }) { lines.add(additions, to: totem) }
        return lines.text
    }

    private func entries(_ key: String) -> [CorosyncSettings.Entry] {
        settings.root.sections.filter { $0.name == "totem" }.flatMap(\.entries).filter { $0.key == key }
    }

    private mutating func remove(_ entries: ArraySlice<CorosyncSettings.Entry>) {
        for entry in entries { entry.place.line.map { lines.remove($0) } }
    }
}
