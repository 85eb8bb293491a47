/// A cluster with GFS2 gets another name. Each file system has one of the two names in its lock table, and the other
/// side then cannot mount it.
package struct ClusterRenaming {
    package static let remedyForOption =
        "remove the option locktable=, and write that table to the disk with `tunegfs2 -o locktable=CLUSTER:NAME`"
    /// That of mkfs.gfs2.
    private static let longestName = 32
    private static let suffix = "-pcmk"
    private static let labelPrefixes = ["LABEL=", "-L ", "/dev/disk/by-label/"]

    let old: String
    let new: String

    /// `chosen` is the administrator's name.
    package init(of old: String, to chosen: String?) {
        self.old = old
        new =
            chosen ?? String(old.prefix(Self.longestName - Self.suffix.count).map { Self.isValid($0) ? $0 : "_" })
            + Self.suffix
    }

    /// Why the new name would not protect GFS2.
    package var problem: String? {
        guard new != old else { return "the cluster keeps the name \(old), so both sides could mount GFS2 at once" }
        guard !(1...Self.longestName).contains(new.count) || !new.allSatisfy(Self.isValid) else { return nil }
        return "GFS2 needs a cluster name of 1 to \(Self.longestName) letters, digits, hyphens and underscores"
    }

    package static func overridesTable(_ options: String) -> Bool {
        options.split { $0 == "," || $0.isWhitespace }.contains { $0.hasPrefix("locktable=") }
    }

    /// The label of GFS2 is its lock table. Nil unless `device` names it by a label that the handover changes.
    package func oldLabel(in device: String) -> String? {
        guard let prefix = Self.labelPrefixes.first(where: device.hasPrefix) else { return nil }
        let label = String(device.dropFirst(prefix.count).filter { $0 != "\"" }).replacing("\\x3a", with: ":")
        return label.hasPrefix("\(old):") ? label : nil
    }

    /// The name of `device` after the handover. `uuids` are by label.
    func device(for device: String, uuids: [String: String]) -> String {
        guard let label = oldLabel(in: device) else { return device }
        return uuids[label].map { "UUID=\($0)" } ?? "LABEL=\(new)\(label.dropFirst(old.count))"
    }

    private static func isValid(_ character: Character) -> Bool {
        character.isASCII && (character.isLetter || character.isNumber || character == "-" || character == "_")
    }
}
