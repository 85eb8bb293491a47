import CBuild

/// What `ringbridge --version` prints.
enum Version {
    /// The next release, or the one that this is.
    static let number = "0.1.0"

    /// `0.1.0 (9a8a715...)`; `+` behind the commit says that files had been changed since.
    static var text: String {
        let commit = String(cString: build_commit())
        return commit.isEmpty ? number : "\(number) (\(commit))"
    }
}
