/// The location of a file, and what it implies about the originating host.
struct FilePlace: Hashable {
    /// The path; a member of an archive is `ARCHIVE:MEMBER`.
    let name: String
    /// The directory of the file's host: the root of a sosreport, or else the file's own directory.
    let home: String
    /// The part of `name` after `home`.
    let relativePath: String
    /// The node that the user gave for the file.
    let label: String?

    init(_ name: String, label: String?) {
        self.name = name
        self.label = label
        let parts = name.split(omittingEmptySubsequences: false) { $0 == "/" || $0 == ":" }
        let top = parts.indices.dropLast().last { index in
            parts[index] == "sos_commands" || parts[index] == "etc"
                || parts[index] == "var" && parts[index + 1] == "log"
        }
        // A directory of collected files may itself lie below /var/log or /etc; the directories of its hosts are
        // deeper.
        let below = top.map { parts[$0...].dropLast().dropFirst(parts[$0] == "var" ? 2 : 1) } ?? []
        let isRoot =
            top.map { parts[$0] == "sos_commands" || below.allSatisfy(Self.daemonDirectories.contains) } ?? false
        let start = parts[isRoot ? top ?? 0 : parts.count - 1].startIndex
        home = String(name[..<start])
        relativePath = String(name[start...])
    }

    private static let daemonDirectories: Set<Substring> = ["corosync", "cluster", "pacemaker", "zypp"]

    var fileName: String { String(relativePath.split(separator: "/").last ?? "") }

    /// Whether the file has a standard name of the daemons, syslog or the report tools, possibly rotated. Such a name
    /// does not identify the host.
    var hasStandardName: Bool {
        let words: Set<Substring> = [
            "corosync", "qdevice", "pacemaker", "sbd", "messages", "syslog", "daemon", "journal", "cluster", "ha",
            "warn", "log", "txt", "json", "fenced", "qdiskd", "rgmanager", "gz", "xz", "bz", "zst", "lz",
        ]
        let parts = fileName.split { !$0.isLetter }
        return !parts.isEmpty && parts.allSatisfy(words.contains)
    }

    /// The last component of `home`.
    var homeName: String? {
        home.split { $0 == "/" || $0 == ":" }.last { $0 != "." && $0 != ".." }.map(String.init)
    }
}
