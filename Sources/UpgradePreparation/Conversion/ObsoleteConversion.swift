import Configuration
import Reporting

/// What corosync 3 does not read, or does not start with.
extension ConversionEditor {
    /// Sections that corosync 3 does not read, and why it can do without.
    private static let obsoleteSections = [
        "service": "there are no plug-ins; Pacemaker is started by systemd",
        "aisexec": "the daemon runs as root",
        "amf": "there is no such service",
        "event": "there is no such service",
    ]

    /// The longest line that corosync 3 reads, in bytes (coroparse.c:299@cs3).
    private static let lineLimit = 510

    /// Takes out, or renames, what corosync 3 does not read outside of the section totem.
    mutating func removeObsolete() throws(ConfigurationError) {
        for section in settings.root.sections {
            if let reason = Self.obsoleteSections[section.name] {
                lines.remove(section)
                note(.leftOut, section.place, "section \(section.name): \(reason)")
            } else if section.name == "qb" {
                renameIPCType(section)
            }
        }
        for entry in settings.root.entries {
            entry.place.line.map { lines.remove($0) }
            note(.leftOut, entry.place, "\(entry.key): \(entry.value): nothing is read outside of sections")
        }
        for (index, line) in lines.original.enumerated() where line.utf8.count > Self.lineLimit {
            let place = ConfigurationPlace(file: settings.place.file, line: index + 1)
            guard line.drop(while: { $0 == " " || $0 == "\t" }).first == "#" else {
                throw ConfigurationError(
                    place,
                    "is longer than \(Self.lineLimit) bytes, which corosync does not read",
                    remedy: "shorten it"
                )
            }
            lines.remove(index + 1)
            note(.leftOut, place, "a comment: it is longer than \(Self.lineLimit) bytes, at which corosync 3 stops")
        }
    }

    /// corosync 3 does not start where the folder of its log file is missing, and other systems have others.
    mutating func noteLogFile() {
        guard let entry = settings["logging.logfile"], settings["logging.to_logfile"]?.value == "yes" else { return }
        note(.toDo, entry.place, "see that the folder of \(entry.value) is there on the upgraded hosts, or corosync 3 does not start")
    }

    /// What was `qb.ipc_type` is `system.qb_ipc_type`.
    private mutating func renameIPCType(_ section: CorosyncSection) {
        section.place.line.map { lines.replace($0, with: ["system {"]) }
        for entry in section.entries where entry.key == "ipc_type" {
            entry.place.line.map { lines.replace($0, with: ["qb_ipc_type: \(entry.value)"]) }
        }
        note(.changed, section.place, "section qb becomes system, and ipc_type qb_ipc_type: their names in corosync 3")
    }

    /// Takes out what corosync 2 skips, and corosync 3 refuses.
    mutating func removeStrayLines(of section: CorosyncSection) {
        for stray in section.strayLines {
            stray.place.line.map { lines.remove($0) }
            note(.leftOut, stray.place, "`\(stray.text)`: corosync 2 skips the line, and corosync 3 would not start with it")
        }
        if !section.name.isEmpty, lines.original[section.end - 1].contains(where: { !" \t}".contains($0) }) {
            lines.replace(section.end, with: ["}"])
        }
        // Names that the daemon cannot keep: corosync 2 goes on without them (icmap.c:286@ne).
        for entry in section.entries where !entry.key.allSatisfy({ $0.isASCII && ($0.isLetter || $0.isNumber || "._-/".contains($0)) }) {
            entry.place.line.map { lines.remove($0) }
            note(.leftOut, entry.place, "`\(entry.key)`: corosync 2 skips a key of that name, and corosync 3 would not start with it")
        }
        for inner in section.sections { removeStrayLines(of: inner) }
    }
}
