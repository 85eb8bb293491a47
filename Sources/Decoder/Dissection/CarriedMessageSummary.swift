import TotemWire
import WireFormat

extension TextBuffer {
    /// Appends the name and a one-line summary of a carried message. Numbers are shown by the labels of their fields,
    /// and truncated fields are omitted.
    mutating func append(_ carried: CarriedMessage, in tree: FieldTree) {
        append(carried.message)
        guard let parts = carried.row?.summary else { return }
        let summary = CarriedMessageSummary(tree: tree, nodes: carried.contentNodes, sender: carried.sender)
        for part in parts { summary.append(part, to: &self) }
    }
}

/// Summarises a carried message on one line, as its row in the table specifies.
private struct CarriedMessageSummary {
    let tree: FieldTree
    let nodes: Range<Int>
    let sender: UInt32

    func append(_ part: ServiceSummaryPart, to text: inout TextBuffer) {
        switch part {
        case .constant(let constant): text.append(constant)
        case .sender(let prefix):
            text.append(prefix)
            text.append(sender)
        case .number(let prefix, let name):
            guard let (isSigned, number, _) = field(name) else { return }
            text.append(prefix)
            append(number, isSigned: isSigned, to: &text)
        case .label(let prefix, let name):
            guard let (_, number, format) = field(name) else { return }
            text.append(prefix)
            text.append(meaningOf: number, format)
        case .flags(let prefix, let name):
            guard let (_, flags, format) = field(name), flags != 0 else { return }
            text.append(prefix)
            text.append(meaningOf: flags, format)
        case .text(let prefix, let name):
            guard let (index, range) = bytes(name) else { return }
            text.append(prefix)
            tree.withBytes(ofNode: index) { bytes in
                let run = UnsafeRawBufferPointer(rebasing: bytes[range.range])
                text.append(foreign: UnsafeRawBufferPointer(rebasing: run.prefix { $0 != 0 }))
            }
        case .size(let prefix, let name):
            guard let (_, range) = bytes(name) else { return }
            text.append(prefix)
            text.append(range.count)
            text.append(" bytes")
        case .bits(let prefix, let name): bits(prefix, name, &text)
        case .list(let prefix, let name): list(prefix, name, &text)
        case .choice(let name, let zero, let other):
            guard let (_, number, _) = field(name) else { return }
            text.append(number == 0 ? zero : other)
        case .route(let from, let to):
            guard let (_, source, _) = field(from), let (_, target, _) = field(to) else { return }
            text.append(" (")
            text.append(Int64(bitPattern: source))
            text.append("→")
            if target == 0 { text.append("all") } else { text.append(Int64(bitPattern: target)) }
            text.append(")")
        }
    }

    private func append(_ number: UInt64, isSigned: Bool, to text: inout TextBuffer) {
        if isSigned { text.append(Int64(bitPattern: number)) } else { text.append(number) }
    }

    /// The numbers of the bits that are set.
    private func bits(_ prefix: StaticString, _ name: StaticString, _ text: inout TextBuffer) {
        guard let (index, range) = bytes(name) else { return }
        text.append(prefix)
        text.append("{")
        tree.withBytes(ofNode: index) { bytes in
            var isFirst = true
            for (place, byte) in bytes[range.range].enumerated() {
                for bit in 0..<8 where byte & 1 << UInt8(bit) != 0 {
                    if !isFirst { text.append(",") }
                    isFirst = false
                    text.append(8 * place + bit)
                }
            }
        }
        text.append("}")
    }

    /// The numbers of a list.
    private func list(_ prefix: StaticString, _ name: StaticString, _ text: inout TextBuffer) {
        let start = nodes.first { index in
            if case .begin(.list) = tree.nodes[index].kind { return tree.nodes[index].name.isEqual(to: name) }
            return false
        }
        guard let start else { return }
        text.append(prefix)
        text.append("{")
        var isFirst = true
        for index in start + 1..<nodes.upperBound {
            guard case .field(.unsigned(let number)) = tree.nodes[index].kind else { break }
            if !isFirst { text.append(",") }
            isFirst = false
            text.append(number)
        }
        text.append("}")
    }

    // MARK: Fields

    private func index(_ name: StaticString) -> Int? {
        nodes.first { index in
            if case .field = tree.nodes[index].kind { return tree.nodes[index].name.isEqual(to: name) }
            return false
        }
    }

    private func field(_ name: StaticString) -> (isSigned: Bool, number: UInt64, format: FieldFormat)? {
        guard let index = index(name), case .field(let value) = tree.nodes[index].kind else { return nil }
        let format = tree.format(ofNode: index)
        return switch value {
        case .unsigned(let number): (false, number, format)
        case .signed(let number): (true, UInt64(bitPattern: number), format)
        case .bytes: nil
        }
    }

    private func bytes(_ name: StaticString) -> (index: Int, range: ByteRange)? {
        guard let index = index(name), case .field(.bytes(let range)) = tree.nodes[index].kind else { return nil }
        return (index, range)
    }
}
