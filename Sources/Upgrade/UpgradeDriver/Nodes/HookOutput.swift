import Masking

/// The output of a hook. docs/upgrade/hooks.md defines the lines that are meant for the driver.
public struct HookOutput: Sendable {
    private enum Keyword: String {
        case update = "ringbridge-update"
        case count = "ringbridge-updates"
        case reboot = "ringbridge-reboot"
        case rebootCause = "ringbridge-reboot-for"
        case warning = "ringbridge-warning"
    }

    private static let quotedLines = 4
    private static let lineLimit = 500
    private static let maskingLimit = 16_384
    /// How apt, dpkg, dnf and zypper begin an error.
    private static let errorPrefixes = ["E:", "dpkg: error", "Error", "error:", "Problem"]

    /// Nil unless the hook has listed them all.
    package var updates: [PackageChange]?
    /// Whether a reboot is pending or scheduled; nil if the hook has not reported that.
    package var reboots: Bool?
    /// The updates that will need a reboot.
    package private(set) var rebootCauses: [String] = []
    package private(set) var warnings: [String] = []
    private var errors: [String] = []
    private var lastLines: [String] = []

    public init(_ text: String = "") {
        var listed: [PackageChange] = []
        // By bytes, which is much faster for the log of a release upgrade.
        for bytes in text.utf8.split(whereSeparator: { $0 == UInt8(ascii: "\n") || $0 == UInt8(ascii: "\r") }) {
            let line = String(decoding: bytes, as: UTF8.self)
            let words = line.hasPrefix("ringbridge-") ? line.split(separator: " ").map(String.init) : []
            switch words.first.flatMap(Keyword.init) {
            case .update where words.count == 4 && bytes.count <= Self.lineLimit:
                let versions = words.suffix(2).map { $0 == "-" ? nil : $0 }
                listed.append(PackageChange(name: words[1], from: versions[0], to: versions[1]))
            case .count:
                updates = words.count == 2 && Int(words[1]) == listed.count ? listed : nil
                listed = []
            case .reboot: reboots = words.last == "yes" ? true : words.last == "no" ? false : nil
            case .rebootCause: rebootCauses += words.dropFirst().map(Self.presentable)
            case .warning: warnings.append(Self.presentable(words.dropFirst().joined(separator: " ")))
            case .update, nil: addProgress(line)
            }
        }
    }

    package var latestLine: String? { lastLines.last.map(Self.presentable) }

    /// The first errors and the last lines. A package manager prints much after the cause of its failure.
    public var quotation: String {
        (errors.filter { !lastLines.contains($0) } + lastLines).map(Self.presentable).joined(separator: " | ")
    }

    /// The masking comes first, because the end of a line may show what is a password.
    private static func presentable(_ line: String) -> String {
        let head = String(decoding: line.utf8.prefix(maskingLimit), as: UTF8.self)
        return String(decoding: Secrets.masked(head).utf8.prefix(lineLimit), as: UTF8.self)
    }

    private mutating func addProgress(_ line: String) {
        let text = String(line.drop(while: \.isWhitespace))
        guard !text.isEmpty else { return }
        lastLines = lastLines.suffix(Self.quotedLines - 1) + [text]
        let isError = Self.errorPrefixes.contains { text.hasPrefix($0) }
        if isError, errors.count < Self.quotedLines, !errors.contains(text) { errors.append(text) }
    }
}
