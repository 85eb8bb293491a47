import Glibc

/// The terminal of standard output.
enum Terminal {
    /// Used if neither COLUMNS nor the terminal gives a width.
    private static let defaultWidth = 120

    /// Used if the terminal reports no height.
    private static let defaultHeight = 24

    /// COLUMNS if it is set, or else the terminal's width.
    static var width: Int {
        if let columns = environment("COLUMNS").flatMap(Int.init), columns > 0 { return columns }
        return size.flatMap { $0.ws_col > 0 ? Int($0.ws_col) : nil } ?? defaultWidth
    }

    static var height: Int { size.flatMap { $0.ws_row > 0 ? Int($0.ws_row) : nil } ?? defaultHeight }

    private static var size: winsize? {
        var size = winsize()
        return ioctl(STDOUT_FILENO, UInt(TIOCGWINSZ), &size) == 0 ? size : nil
    }

    /// Whether the locale uses UTF-8; the first variable that is set counts (POSIX, section 8.2).
    static var showsUnicode: Bool {
        let locale = ["LC_ALL", "LC_CTYPE", "LANG"].lazy.compactMap(environment).first { !$0.isEmpty } ?? ""
        return locale.lowercased().replacing("-", with: "").contains("utf8")
    }

    private static func environment(_ name: String) -> String? { getenv(name).map { String(cString: $0) } }
}
