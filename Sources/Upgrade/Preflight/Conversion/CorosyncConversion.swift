import Configuration
import PacemakerPreflight
import RelayConfiguration
import Reporting
import TotemWire

/// Converts the corosync.conf of a running corosync 2 cluster for corosync 3, so that both versions can form one ring
/// through a relay.
public struct CorosyncConversion: Sendable {
    /// The transport of the upgraded nodes.
    public enum Transport: Sendable, Hashable {
        /// corosync 3's default, with a link for each ring.
        case knet
        case udpu
    }

    /// The subjects of `notes`, which are also the headings of `report`.
    enum Topic: String, CaseIterable {
        case assumed = "Assumed"
        case changed = "Changed"
        case removed = "Removed"
        case toDo = "To do"
    }

    /// The new file.
    public let text: String
    /// The changes, the removals and the remaining tasks. Their positions refer to the old file.
    public private(set) var notes: [Finding]
    /// The key file that the old file names, or the default one.
    let keyPath: String

    /// Converts `text`, the corosync.conf of the old nodes. Names and ids that it lacks come from `cib`, and are never
    /// guessed: with another name or id a node would be a new one to Pacemaker. Throws every reason why the ring cannot
    /// be upgraded.
    public init(_ text: String, file: String, to transport: Transport = .knet, cib: PacemakerCIB? = nil)
        throws(ConfigurationError)
    {
        let old = try CorosyncConf(
            tolerating: text,
            file: file,
            generation: .corosync2,
            knownIDs: cib?.idsByName ?? [:]
        )
        if let refusal = Corosync1.refusal(of: old, cib: cib) { throw refusal }
        var editor = ConversionEditor(old, text: text, to: transport)
        let nodes = editor.upgradedNodes(cib: cib)
        var obstacles = old.obstacles
        if transport == .knet {
            obstacles += old.idsTooLargeForKnet
            if editor.hasTwoLinks, old.missingAddresses == nil {
                obstacles += nodes.filter { $0.givenName == nil }.map(\.missingNameForLinks)
            }
        }
        if let error = ConfigurationError(obstacles) { throw error }
        editor.removeStrayLines(of: old.root)
        editor.convertTotem()
        editor.convertNodes(nodes, hasCIB: cib != nil)
        try editor.removeObsolete()
        editor.noteLogFile()
        if let suspicion = Proxmox.suspicion(of: old) {
            editor.note(.toDo, "\(suspicion.summary); \(suspicion.remedy ?? "")")
        }
        editor.note(
            .toDo,
            """
            copy the new file to each node when it is upgraded, and the old one under another name: \
            the relay reads both
            """
        )
        self.text = editor.finished()
        editor.noteObjections(
            to: try CorosyncConf(tolerating: self.text, file: "the converted file", generation: .corosync3)
        )
        notes = editor.notes
        keyPath = old.keyPath
    }

    mutating func add(notesOn ring: OldRing) {
        if let assumption = ring.assumption {
            notes.append(Finding(.notice, about: Topic.assumed.rawValue, assumption))
        }
        notes += ring.misreadDefaults.map {
            Finding(.warning, about: Topic.toDo.rawValue, at: $0.place, "\($0.summary): \($0.remedy ?? "")")
        }
    }

    /// The notes for a terminal, by topic.
    public var report: String {
        Topic.allCases.map { topic in
            let lines = notes.filter { $0.subject == topic.rawValue }.map { note in
                "  \(note.place?.line.map { "line \($0): " } ?? "")\(note.summary.visible)\n"
            }
            return lines.isEmpty ? "" : "\(topic.rawValue):\n\(lines.joined())"
        }.joined()
    }
}

extension ConversionEditor {
    /// Reports what the conversion cannot fix, such as a quorum section that corosync refuses, so that it does not
    /// first show when the relay starts.
    fileprivate mutating func noteObjections(to new: CorosyncConf) {
        let objections = RelayFiles(old: old, new: new).objections
        var seen: Set<String> = []
        for error in RelayFiles.Subject.allCases.flatMap({ objections[$0] ?? [] })
        where seen.insert(error.problem).inserted {
            let isInOld = error.place.file == old.file.file
            let text =
                """
                fix this\(isInOld ? "" : " in the new file"), or the relay will not start: \(error.problem); \
                \(error.remedy)
                """
            note(.toDo, isInOld ? error.place : old.file, text)
        }
        let said = Set(objections.values.joined().map(\.place))
        for error in new.refusals where !said.contains(error.place) {
            note(.toDo, old.file, "fix this in the new file: \(error.problem); \(error.remedy)")
        }
    }
}
