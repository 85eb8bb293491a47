import Glibc
import Reporting

/// Reads small text files.
package enum ConfigurationFile {
    /// The maximum size of a configuration file.
    static let limit = 4 << 20

    /// The text of the file at `path`.
    ///
    /// The daemons work on bytes, and most non-ASCII text is in comments, so a file that is not UTF-8 is read as
    /// Latin-1. XML must declare that encoding, because cman rejects it otherwise. A UTF-8 byte order mark is kept,
    /// because corosync rejects it.
    package static func text(of path: String) throws(ConfigurationError) -> String {
        try text(of: path, limit: limit, ifLarger: "check that it is a configuration file")
    }

    /// The same for a file of up to `limit` bytes.
    package static func text(of path: String, limit: Int, ifLarger remedy: String) throws(ConfigurationError) -> String
    {
        let bytes = try bytes(of: path, limit: limit, ifLarger: remedy)
        let place = ConfigurationPlace(file: path)
        guard !bytes.starts(with: [0xFF, 0xFE]), !bytes.starts(with: [0xFE, 0xFF]), memchr(bytes, 0, bytes.count) == nil
        else {
            throw ConfigurationError(place, "is not UTF-8 text", remedy: "save it as UTF-8")
        }
        let isXML = bytes.first { ![0x20, 0x09, 0x0A, 0x0D].contains($0) } == UInt8(ascii: "<")
        let isLatin1 = isXML && declaresLatin1(bytes)
        if !isLatin1, let text = String(validating: bytes, as: UTF8.self) { return text }
        guard !isXML || isLatin1 else {
            throw ConfigurationError(
                place,
                "is not UTF-8 text, and its first line names no other encoding",
                remedy: "write <?xml version=\"1.0\" encoding=\"ISO-8859-1\"?> there, or save it as UTF-8"
            )
        }
        return String(String.UnicodeScalarView(bytes.map { Unicode.Scalar($0) }))
    }

    /// Whether the XML declaration names a single-byte encoding.
    private static func declaresLatin1(_ bytes: [UInt8]) -> Bool {
        let declaration = String(decoding: bytes.prefix(200).prefix { $0 != UInt8(ascii: ">") }, as: UTF8.self)
            .lowercased()
        return ["iso-8859-", "latin1", "latin-1", "windows-125"].contains { declaration.contains($0) }
    }

    private static func bytes(of path: String, limit: Int, ifLarger remedy: String) throws(ConfigurationError)
        -> [UInt8]
    {
        let place = ConfigurationPlace(file: path)
        guard let file = fopen(path, "rbe") else {
            throw ConfigurationError(
                place,
                String(cString: strerror(errno)),
                remedy: "check the path and its permissions"
            )
        }
        defer { fclose(file) }
        var bytes: [UInt8] = []
        var buffer = [UInt8](repeating: 0, count: 65_536)
        while bytes.count <= limit {
            let count = fread(&buffer, 1, buffer.count, file)
            if count == 0 { break }
            bytes += buffer[..<count]
        }
        guard ferror(file) == 0 else {
            throw ConfigurationError(place, "cannot be read", remedy: "check that it is a file and not a directory")
        }
        guard bytes.count <= limit else {
            throw ConfigurationError(place, "is larger than \(limit) bytes", remedy: remedy)
        }
        return bytes
    }
}
