import CCrypto
import FoundationEssentials

/// The head and style shared by all HTML pages. Pages load no external resources and run only their own script.
package enum Page {
    /// Colours, text, tables and findings, which look alike on all pages.
    private static let houseStyle = EmbeddedFiles.house_css

    /// The shared style followed by the page's `own` rules.
    package static func style(_ own: String) -> String { houseStyle + own }

    /// The markup before the first visible element. `title` is escaped here, and `style` comes from `style(_:)`. Pass
    /// `policy` if no HTTP header carries the page's Content-Security-Policy.
    package static func head(title: String, style: String, policy: String? = nil) -> String {
        let meta = policy.map { "<meta http-equiv=\"Content-Security-Policy\" content=\"\($0)\">\n" } ?? ""
        return """
            <!DOCTYPE html>
            <html lang="en">
            <head>
            <meta charset="utf-8">
            \(meta)<meta name="viewport" content="width=device-width, initial-scale=1">
            <meta name="color-scheme" content="light dark">
            <title>\(PageText.html(title))</title>
            <style>\(style)</style>
            </head>
            <body>

            """
    }

    /// The hash source that allows an inline script or style in a Content-Security-Policy.
    package static func source(of text: String) -> String {
        var digest = [UInt8](repeating: 0, count: Int(SHA256_DIGEST_LENGTH))
        let bytes = Array(text.utf8)
        SHA256(bytes, bytes.count, &digest)
        return "'sha256-\(Data(digest).base64EncodedString())'"
    }
}
