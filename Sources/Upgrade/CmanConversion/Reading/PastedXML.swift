import Configuration

extension SourceElement {
    /// Accepts blanks before the XML declaration, which XML forbids, but a pasted file often has. The encoding is
    /// already known, so spaces take the declaration's place. Offsets and line numbers stay as they are.
    init(parsingPasted bytes: [UInt8], as encoding: TextEncoding, file: String) throws(ConfigurationError) {
        var bytes = bytes
        let start = bytes.prefix { $0.isXMLSpace || "\u{FEFF}".utf8.contains($0) }.count
        if bytes[start...].starts(with: "<?xml ".utf8), let end = bytes.firstIndex(of: UInt8(ascii: ">")) {
            for index in 0...end where !bytes[index].isXMLSpace { bytes[index] = UInt8(ascii: " ") }
        }
        try self.init(parsing: bytes, as: encoding, file: file)
    }
}
