import Glibc

/// What the standard output is shown on.
enum Terminal {
    /// How wide a diagram may be where nothing tells.
    private static let defaultWidth = 120

    /// Lines of a terminal that does not tell.
    private static let defaultHeight = 24

    /// Characters in a line: what COLUMNS says, or the terminal.
    static var width: Int {
        if let columns = environment("COLUMNS").flatMap(Int.init), columns > 0 { return columns }
        return size.flatMap { $0.ws_col > 0 ? Int($0.ws_col) : nil } ?? defaultWidth
    }

    /// Lines that are seen at once.
    static var height: Int { size.flatMap { $0.ws_row > 0 ? Int($0.ws_row) : nil } ?? defaultHeight }

    private static var size: winsize? {
        var size = winsize()
        return ioctl(STDOUT_FILENO, UInt(TIOCGWINSZ), &size) == 0 ? size : nil
    }

    /// Whether the locale has more than ASCII; the first variable that is set counts (POSIX, section 8.2).
    static var showsUnicode: Bool {
        let locale = ["LC_ALL", "LC_CTYPE", "LANG"].lazy.compactMap(environment).first { !$0.isEmpty } ?? ""
        return locale.lowercased().replacing("-", with: "").contains("utf8")
    }

    private static func environment(_ name: String) -> String? { getenv(name).map { String(cString: $0) } }
}
