import Configuration

/// Writes an edited tree by changing only the bytes of the original that differ. An edit may set and remove attributes,
/// remove elements, and append elements that have no children. The names that it touches must be ASCII.
struct XMLPatch {
    private let source: XMLSource
    private var output: [UInt8] = []
    /// The original is copied or replaced up to here.
    private var position = 0

    static func apply(_ edited: SourceElement, to source: XMLSource) -> [UInt8] {
        var patch = XMLPatch(source: source)
        patch.change(source.root, into: edited)
        return patch.output + source.bytes[patch.position...]
    }

    private init(source: XMLSource) { self.source = source }

    private mutating func change(_ old: SourceElement, into new: SourceElement) {
        if new.attributes != old.attributes { changeAttributes(of: old, into: new.attributes) }
        var remaining = new.children[...]
        for child in old.children {
            if let kept = remaining.first, kept.isInFile, kept.index == child.index {
                change(child, into: remaining.removeFirst())
            } else {
                remove(child)
            }
        }
        if !remaining.isEmpty { append(remaining.map(Self.tag), to: old) }
    }

    /// A new attribute comes last, with the quotes of the one before it.
    private mutating func changeAttributes(of old: SourceElement, into values: [String: String]) {
        let written = source.attributes(of: old)
        for attribute in written where values[attribute.name] != old.attributes[attribute.name] {
            if let value = values[attribute.name] {
                replace(attribute.value, with: Self.escaped(value).utf8)
            } else {
                replace(attribute.whole, with: [])
            }
        }
        let end = written.last?.whole.upperBound ?? source.endOfName(of: old)
        let quote = written.last.map { Unicode.Scalar(source.bytes[$0.value.upperBound]) } ?? "\""
        let added = values.filter { old.attributes[$0.key] == nil }
        replace(end..<end, with: Self.text(of: added, quote: quote).utf8)
    }

    /// An element that has its lines to itself takes them along.
    private mutating func remove(_ element: SourceElement) {
        let range = element.startTag.lowerBound..<element.endTag.upperBound
        if let margin = source.indentation(before: range.lowerBound), let end = source.nextLine(after: range.upperBound)
        {
            replace(margin.lowerBound..<end, with: [])
        } else if source.bytes[range.lowerBound - 1] == UInt8(ascii: "]") {
            // The text on both sides could otherwise join to form `]]>`, which XML forbids.
            replace(range, with: "<!---->".utf8)
        } else {
            replace(range, with: [])
        }
    }

    /// If the parent's end tag begins a line, each tag gets a line with the indentation of the first child.
    private mutating func append(_ tags: [String], to parent: SourceElement) {
        let end = parent.endTag.lowerBound
        if parent.endTag.isEmpty {
            replace(end - "/>".utf8.count..<end, with: ">\(tags.joined())</\(parent.name)>".utf8)
        } else if let line = source.indentation(before: end)?.lowerBound {
            let margin = parent.children.first.flatMap { source.indentation(before: $0.startTag.lowerBound) } ?? 0..<0
            let lineBreak = source.lineBreak(before: line)
            for tag in tags { replace(line..<line, with: Array(source.bytes[margin]) + Array((tag + lineBreak).utf8)) }
        } else {
            replace(end..<end, with: tags.joined().utf8)
        }
    }

    /// The ranges must come in the order of the file.
    private mutating func replace(_ range: Range<Int>, with bytes: some Sequence<UInt8>) {
        output += source.bytes[position..<range.lowerBound]
        output += bytes
        position = range.upperBound
    }

    private static func tag(of element: SourceElement) -> String {
        "<\(element.name)\(text(of: element.attributes, quote: "\""))/>"
    }

    private static func text(of attributes: [String: String], quote: Unicode.Scalar) -> String {
        attributes.sortedByKey.map { " \($0.key)=\(quote)\(escaped($0.value))\(quote)" }.joined()
    }

    /// The result is valid between either kind of quotes, and in any encoding.
    private static func escaped(_ value: String) -> String {
        value.unicodeScalars.map { scalar in
            let isPlain = (" "..."~").contains(scalar) && !"&<\"'".unicodeScalars.contains(scalar)
            return isPlain ? String(scalar) : "&#\(scalar.value);"
        }.joined()
    }
}
