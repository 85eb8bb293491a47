import CCrypto
import FoundationEssentials

/// What every page for browsers begins with. Pages load nothing from anywhere, and run no script but their own.
package enum Page {
    /// Colours, text, tables and findings, which look alike on all pages.
    private static let houseStyle = String(decoding: PackageResources.house_css, as: UTF8.self)

    /// The style of a page that has `own` rules besides those that all have.
    package static func style(_ own: String) -> String { houseStyle + own }

    /// The beginning of a page up to its first visible element. `title` is any text, `style` what `style(_:)` gives, and `policy` the page's
    /// Content-Security-Policy, if whoever sends it does not say it.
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

    /// How a Content-Security-Policy names a script or style.
    package static func source(of text: String) -> String {
        var digest = [UInt8](repeating: 0, count: Int(SHA256_DIGEST_LENGTH))
        let bytes = Array(text.utf8)
        SHA256(bytes, bytes.count, &digest)
        return "'sha256-\(Data(digest).base64EncodedString())'"
    }
}
