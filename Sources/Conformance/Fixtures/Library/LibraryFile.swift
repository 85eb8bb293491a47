import CZlib
import Captures
import FoundationEssentials
import Glibc

/// Reading and writing the library's files.
package enum LibraryFile {
    /// Far larger than any text in the library. It also bounds the decompression of a file.
    static let sizeLimit = 64 << 20

    /// The text of `path`, inflated when it is gzip'd. Its lines end with LF.
    package static func text(_ path: String) throws(FixtureError) -> String {
        guard let file = gzopen(path, "r") else { throw FixtureError(path, String(cString: strerror(errno))) }
        defer { gzclose(file) }
        var content: [UInt8] = []
        var chunk = [UInt8](repeating: 0, count: 1 << 16)
        while true {
            let count = gzread(file, &chunk, UInt32(chunk.count))
            guard count >= 0 else { throw FixtureError(path, "cannot be decompressed") }
            if count == 0 { break }
            guard content.count < sizeLimit else { throw FixtureError(path, "is larger than \(sizeLimit >> 20) MiB") }
            content.append(contentsOf: chunk[..<Int(count)])
        }
        // Swift takes CRLF for one character, at which no reader would split its lines.
        if content.contains(UInt8(ascii: "\r")) { content.replace(Array("\r\n".utf8), with: [UInt8(ascii: "\n")]) }
        return String(decoding: content, as: UTF8.self)
    }

    /// Writes `text` to `path`, and creates the directory if necessary.
    static func write(_ text: String, to path: String) throws(FixtureError) {
        do {
            let url = URL(fileURLWithPath: path)
            try FileManager.default.createDirectory(
                at: url.deletingLastPathComponent(),
                withIntermediateDirectories: true
            )
            try Data(text.utf8).write(to: url, options: .atomic)
        } catch {
            throw FixtureError(path, "cannot be written: \(error.fileErrorReason)")
        }
    }
}
