import ArgumentParser
import Configuration
import Glibc
import Preflight
import PreflightKit
import Reporting

/// `ringbridge manual`: manual pages and completions, generated from the commands' declarations.
struct ManualCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "manual",
        abstract: "Write the manual pages, and completions for bash, zsh and fish.",
        discussion: """
            The packages include them. After a manual installation, `ringbridge manual /usr/local/share` puts them \
            where man and the shells look. See \(Documentation.path("docs/install.md")).
            """
    )

    @Argument(
        help: ArgumentHelp("The directory to write to; it is created if necessary.", valueName: "directory"),
        completion: .directory
    )
    var directory: String

    @Option(
        name: .customLong("configuration"),
        help: ArgumentHelp(
            "Also write pages for bridge.yaml and node.yaml, from this copy of the manual's configuration.md.",
            valueName: "file"
        ),
        completion: .file()
    )
    var document: String?

    func run() throws {
        let heading = ManualHeading(date: Self.date, version: Version.number)
        let root = try HelpDescription(of: RingbridgeCommand.self).command
        let first = CommandPage(root, of: nil, root: root, heading: heading)
        let pages =
            [first] + root.shownSubcommands.map { CommandPage($0, of: first.name, root: root, heading: heading) }
        for page in pages { try write(page.text, to: "man/man1/\(page.name).1") }
        if let document {
            let text = try ConfigurationFile.text(of: document)
            for file in ["bridge.yaml", "node.yaml"] {
                guard let page = ConfigurationPage(file, document: text, heading: heading) else {
                    throw ValidationError("--configuration \(document) has no section \(file)")
                }
                try write(page.text, to: "man/man5/\(file).5")
            }
        }
        let places: [(CompletionShell, String)] = [
            (.bash, "bash-completion/completions/ringbridge"), (.zsh, "zsh/site-functions/_ringbridge"),
            (.fish, "fish/vendor_completions.d/ringbridge.fish"),
        ]
        for (shell, place) in places { try write(RingbridgeCommand.completionScript(for: shell) + "\n", to: place) }
    }

    private func write(_ text: String, to place: String) throws {
        let path = "\(directory)/\(place)"
        for (index, character) in zip(path.indices, path) where character == "/" && index != path.startIndex {
            mkdir(String(path[..<index]), 0o755)
        }
        try NewFile.write(text, to: path, replaces: true)
    }

    /// Today, or the day of `SOURCE_DATE_EPOCH`, so that packages are reproducible.
    private static var date: String {
        var seconds = getenv("SOURCE_DATE_EPOCH").flatMap { time_t(String(cString: $0)) } ?? time(nil)
        var parts = tm()
        gmtime_r(&seconds, &parts)
        let months = [
            "January", "February", "March", "April", "May", "June", "July", "August", "September", "October",
            "November", "December",
        ]
        return "\(months[Int(parts.tm_mon)]) \(parts.tm_mday), \(parts.tm_year + 1900)"
    }
}
