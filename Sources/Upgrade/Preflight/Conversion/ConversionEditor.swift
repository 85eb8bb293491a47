import Configuration
import Reporting

/// Edits a corosync.conf key by key, and records a note for each change.
struct ConversionEditor {
    let old: CorosyncConf
    let transport: CorosyncConversion.Transport
    var lines: ConfigurationLines
    private(set) var notes: [Finding] = []
    /// The lines to add to the totem section.
    private var additions: [String] = []

    init(_ old: CorosyncConf, text: String, to transport: CorosyncConversion.Transport) {
        self.old = old
        self.transport = transport
        lines = ConfigurationLines(text)
    }

    /// Whether two rings become two links.
    var hasTwoLinks: Bool { transport == .knet && old.networks.count > 1 }

    mutating func note(_ topic: CorosyncConversion.Topic, _ place: ConfigurationPlace, _ text: String) {
        notes.append(Finding(topic == .toDo ? .warning : .notice, about: topic.rawValue, at: place, text))
    }

    /// Adds a note about the whole file.
    mutating func note(_ topic: CorosyncConversion.Topic, _ text: String) { note(topic, old.file, text) }

    /// Sets `key` in the totem section, on its existing line if it has one. `comment` is written into the new file.
    mutating func set(_ key: String, _ value: String, comment: String? = nil, because reason: String) {
        let replacement = (comment.map { ["# \($0)"] } ?? []) + ["\(key): \(value)"]
        let found = entries(key)
        guard let last = found.last, let line = last.place.line else {
            additions += replacement
            return note(.changed, "added \(key): \(value), because \(reason)")
        }
        guard last.value != value else { return }
        for entry in found.dropLast() { lines.remove(entry.place) }
        lines.replace(line, with: replacement)
        note(.changed, last.place, "\(key) is now \(value) instead of \(last.value), because \(reason)")
    }

    /// Removes `key` from the totem section.
    mutating func remove(_ key: String, because reason: String) {
        let found = entries(key)
        for entry in found.dropLast() { lines.remove(entry.place) }
        if let last = found.last { remove(last.line, at: last.place, because: reason) }
    }

    /// Removes the line at `place`, which the note calls `what`.
    mutating func remove(_ what: String, at place: ConfigurationPlace, because reason: String) {
        lines.remove(place)
        note(.removed, place, "\(what), because \(reason)")
    }

    /// Adds lines to the totem section.
    mutating func addToTotem(_ more: [String]) { additions += more }

    /// The text with all changes.
    func finished() -> String {
        var lines = lines
        if let totem = old.root.section("totem") { lines.add(additions, to: totem) }
        return lines.text
    }

    private func entries(_ key: String) -> [CorosyncConf.Entry] {
        old.root.sections.filter { $0.name == "totem" }.flatMap(\.entries).filter { $0.key == key }
    }
}
