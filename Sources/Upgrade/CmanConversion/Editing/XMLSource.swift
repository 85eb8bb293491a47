import Configuration
import Reporting

/// The bytes of a well-formed XML file, and the details of its layout that the tree does not have. All markup is ASCII,
/// so the encoding does not matter.
struct XMLSource: Sendable {
    /// An attribute as it is written.
    struct Attribute {
        var name: String
        /// From the blanks before its name to its closing quote.
        var whole: Range<Int>
        /// Between the quotes.
        var value: Range<Int>
    }

    private static let lineFeed = UInt8(ascii: "\n")

    let bytes: [UInt8]
    let root: SourceElement

    /// Throws if the file's DTD supplies elements or attributes, which have no bytes of their own to edit.
    init(_ bytes: [UInt8], root: SourceElement, file: String) throws(ConfigurationError) {
        func isWrittenOut(_ element: SourceElement) -> Bool {
            bytes[element.startTag.lowerBound] == UInt8(ascii: "<") && element.children.allSatisfy(isWrittenOut)
        }
        let prolog = bytes[..<root.startTag.lowerBound]
        guard isWrittenOut(root), prolog.firstRange(of: Array("<!ATTLIST".utf8)) == nil else {
            throw ConfigurationError(
                ConfigurationPlace(file: file),
                "cannot be edited, because its <!DOCTYPE> supplies elements or attributes",
                remedy: "publish the output of `xmllint --noent --dtdattr --dropdtd` as a new version"
            )
        }
        self.bytes = bytes
        self.root = root
    }

    /// The offset after the name in the start tag of `element`.
    func endOfName(of element: SourceElement) -> Int {
        bytes[element.startTag].prefix { !$0.isXMLSpace && !"/>".utf8.contains($0) }.endIndex
    }

    /// In the order of the file.
    func attributes(of element: SourceElement) -> [Attribute] {
        var attributes: [Attribute] = []
        var rest = bytes[endOfName(of: element)..<element.startTag.upperBound]
        while let opening = rest.firstIndex(where: "\"'".utf8.contains),
            let closing = rest[(opening + 1)...].firstIndex(of: bytes[opening])
        {
            let name = rest[..<opening].filter { !$0.isXMLSpace && $0 != UInt8(ascii: "=") }
            attributes.append(
                Attribute(
                    name: String(decoding: name, as: UTF8.self),
                    whole: rest.startIndex..<closing + 1,
                    value: opening + 1..<closing
                )
            )
            rest = rest[(closing + 1)...]
        }
        return attributes
    }

    /// The blanks before `offset`; nil if its line has anything else before it.
    func indentation(before offset: Int) -> Range<Int>? {
        guard let last = bytes[..<offset].lastIndex(where: { !Self.isBlank($0) }), bytes[last] == Self.lineFeed
        else { return nil }
        return last + 1..<offset
    }

    /// The start of the next line; nil if anything but blanks follows `offset` in its line.
    func nextLine(after offset: Int) -> Int? {
        guard let next = bytes[offset...].firstIndex(where: { !Self.isBlank($0) }), bytes[next] == Self.lineFeed
        else { return nil }
        return next + 1
    }

    /// The line break that ends at `offset`.
    func lineBreak(before offset: Int) -> String { bytes[offset - 2] == UInt8(ascii: "\r") ? "\r\n" : "\n" }

    /// Whether it is laid out as Ringbridge 0.3.0 wrote cluster.conf: a line for each element, two spaces for each
    /// level, and sorted attributes. libxml2 keeps all of these when ccsd rewrites the file.
    var hasFormerLayout: Bool {
        func isLaidOut(_ element: SourceElement, margin: Int) -> Bool {
            let names = attributes(of: element).map(\.name)
            return indentation(before: element.startTag.lowerBound)?.count == margin && names == names.sorted()
                && element.children.allSatisfy { isLaidOut($0, margin: margin + 2) }
        }
        return isLaidOut(root, margin: 0)
    }

    private static func isBlank(_ byte: UInt8) -> Bool { byte.isXMLSpace && byte != lineFeed }
}
