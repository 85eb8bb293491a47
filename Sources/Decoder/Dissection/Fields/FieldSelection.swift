import WireFormat

/// The requested fields, compiled into a trie of their name components. A field tree with a selection stores their
/// values by number as they are read, which avoids a search through all fields.
public final class FieldSelection: Sendable {
    /// A name component, with its successors and with the field or structure whose name ends here.
    struct Part: Sendable {
        /// The range of its successors in the list of all links.
        var links = 0..<0
        /// The field's number in the catalogue; nil if no field with this name is requested.
        var field: Int32?
        /// The number of the structure or list.
        var group: Int32?
        /// Empty for the root.
        var name: StaticString = ""
        /// A bit mask of the requested names within it, which rules out most other names.
        var bits: UInt64 = 0
    }

    /// An edge of the trie.
    struct Link: Sendable {
        var name: StaticString
        var part: Int32
    }

    static let root: Int32 = 0

    let parts: [Part]
    let links: [Link]
    /// One more than the greatest number.
    let numberCount: Int
    /// The parts of a packet that must be dissected to find the requested fields.
    let interest: Interest
    /// Whether any of the fields are in the headers around the datagram, and whether any follow them.
    let hasHeaders: Bool, hasFields: Bool

    public init(_ references: [FieldReference]) {
        var builder = Builder()
        var interest: Interest = []
        var hasHeaders = false
        var hasFields = false
        for reference in references {
            interest.formUnion(reference.interest)
            guard let number = reference.number else { continue }
            switch reference.target {
            case .field(let path): builder.add(path, field: number, group: reference.isGroupToo ? number : nil)
            case .group(let path): builder.add(path, field: nil, group: number)
            case .protocol(let name): builder.add([name], field: nil, group: number)
            case .key, .message: continue
            }
            // The protocols of a packet are known without its fields.
            if case .protocol = reference.target { continue }
            if reference.isInHeaders { hasHeaders = true } else { hasFields = true }
        }
        (parts, links) = builder.flattened()
        numberCount = Int(references.compactMap(\.number).max() ?? -1) + 1
        self.interest = interest
        self.hasHeaders = hasHeaders
        self.hasFields = hasFields
    }

    /// One of 64 bits, chosen by the length and first letter of `name`. Names in one layout seldom share a bit.
    @inline(__always)
    static func bit(of name: StaticString) -> UInt64 {
        // The string is NUL-terminated, so the first byte always exists.
        1 << UInt64(truncatingIfNeeded: (Int(name.utf8Start[0]) &+ 11 &* name.utf8CodeUnitCount) & 63)
    }

    /// The trie under construction, in which each part has its own list of links.
    private struct Builder {
        private var parts = [Part()]
        private var links: [[Link]] = [[]]

        mutating func add(_ path: [StaticString], field: Int32?, group: Int32?) {
            var place = 0
            for name in path {
                if let known = links[place].first(where: { $0.name.isEqual(to: name) }) {
                    place = Int(known.part)
                    continue
                }
                links[place].append(Link(name: name, part: Int32(parts.count)))
                place = parts.count
                parts.append(Part(name: name))
                links.append([])
            }
            if let field { parts[place].field = field }
            if let group { parts[place].group = group }
        }

        /// The parts, and all their links in one array.
        func flattened() -> ([Part], [Link]) {
            var parts = self.parts
            var all: [Link] = []
            for index in parts.indices {
                parts[index].links = all.count..<all.count + links[index].count
                all.append(contentsOf: links[index])
                for link in links[index] { parts[index].bits |= FieldSelection.bit(of: link.name) }
                if parts[index].field != nil { parts[index].bits |= FieldSelection.bit(of: parts[index].name) }
            }
            return (parts, all)
        }
    }
}
