import Configuration
import Reporting

/// Removes the settings that corosync 3 ignores or refuses.
extension ConversionEditor {
    /// Sections that corosync 3 does not read, each with the reason.
    private static let obsoleteSections = [
        "service": "corosync 3 has no plug-ins, and systemd starts Pacemaker",
        "aisexec": "corosync 3 always runs as root",
        "amf": "corosync 3 has no such service",
        "event": "corosync 3 has no such service",
    ]

    /// Removes or renames the obsolete settings outside the totem section.
    mutating func removeObsolete() throws(ConfigurationError) {
        for section in old.root.sections {
            if let reason = Self.obsoleteSections[section.name] {
                lines.remove(section)
                note(.removed, section.place, "section \(section.name), because \(reason)")
            } else if section.name == "qb" {
                renameIPCType(section)
            }
        }
        for entry in old.root.entries {
            remove(entry.line, at: entry.place, because: "corosync ignores keys outside sections")
        }
        for (index, line) in lines.original.enumerated() where line.utf8.count > CorosyncConf.lineLimit {
            let place = ConfigurationPlace(file: old.file.file, line: index + 1)
            guard line.drop(while: { $0 == " " || $0 == "\t" }).first == "#" else {
                throw ConfigurationError(
                    place,
                    "this line has \(line.utf8.count) bytes, but corosync reads at most \(CorosyncConf.lineLimit)",
                    remedy: "shorten it"
                )
            }
            remove(
                "a comment",
                at: place,
                because: "corosync 3 does not start with a line longer than \(CorosyncConf.lineLimit) bytes"
            )
        }
    }

    /// corosync 3 does not start if the directory of its log file is missing, and distributions use different ones.
    mutating func noteLogFile() {
        guard let entry = old["logging.logfile"], old["logging.to_logfile"]?.value == "yes" else { return }
        note(
            .toDo,
            entry.place,
            "create the directory of \(entry.value) on each upgraded node, or corosync 3 will not start"
        )
    }

    /// `qb.ipc_type` has become `system.qb_ipc_type`.
    private mutating func renameIPCType(_ section: CorosyncSection) {
        section.place.line.map { lines.replace($0, with: ["system {"]) }
        for entry in section.entries where entry.key == "ipc_type" {
            entry.place.line.map { lines.replace($0, with: ["qb_ipc_type: \(entry.value)"]) }
        }
        note(.changed, section.place, "qb.ipc_type is now system.qb_ipc_type, because corosync 3 renamed it")
    }

    /// Removes the lines that corosync 2 skips and corosync 3 refuses.
    mutating func removeStrayLines(of section: CorosyncSection) {
        let reason = "corosync 2 ignores it, and corosync 3 would not start with it"
        for stray in section.strayLines { remove("the line `\(stray.text)`", at: stray.place, because: reason) }
        if !section.name.isEmpty, lines.original[section.end - 1].contains(where: { !" \t}".contains($0) }) {
            lines.replace(section.end, with: ["}"])
        }
        // Invalid key names, which corosync 2 skips (icmap.c:286@ne).
        for entry in section.entries
        where !entry.key.allSatisfy({ $0.isASCII && ($0.isLetter || $0.isNumber || "._-/".contains($0)) }) {
            remove("the key `\(entry.key)`", at: entry.place, because: reason)
        }
        for inner in section.sections { removeStrayLines(of: inner) }
    }
}
