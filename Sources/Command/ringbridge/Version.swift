import CBuild

/// The output of `ringbridge --version`.
enum Version {
    /// The latest release. scripts/version reads this line.
    static let number = "1.2.0"

    /// The number and the commit, as in `1.1.0 (1a2b3c4d5e6f)`; `+` after the commit marks uncommitted changes.
    ///
    /// The driver runs a node's installed program only if this text matches, so it must differ between commits.
    static var text: String {
        let archived = String(String(cString: archived_commit()).prefix(12))
        let commit = archived.isEmpty ? String(cString: build_commit()) : archived
        return commit.isEmpty ? number : "\(number) (\(commit))"
    }
}
