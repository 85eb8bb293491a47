import WireFormat

/// The record of one walk over a layout with chosen values.
///
/// The values are numbered in the order in which the layout requests them. Walks that agree on the values up to some
/// number are identical up to that point, so the number identifies the same field in all of them.
final class ProbeRun {
    /// A value that the layout was given.
    struct Variable {
        /// The names that lead to it, from the layout that is walked over.
        var path: FieldPath
        var value: UInt64
        var width: Int
        var style: FieldStyle
        /// Whether it answers the layout's question whether bytes remain, and is not a field.
        var isQuestion = false
    }

    /// The values that are chosen, by number.
    let chosen: [Int: UInt64]
    /// The value for other integers that would default to 0.
    let fill: UInt64
    /// Whether steps and variables are recorded, or only the fingerprints that distinguish walks.
    let isWritten: Bool
    /// The byte order of the sender.
    let byteOrder: ByteOrder
    /// The number of a structure's own layout.
    let layoutID: (any WireStructure) -> LayoutID

    /// How many values were asked for.
    var count: Int { offsets.count }
    /// Where the field of each value would start in a message.
    private(set) var offsets: [Int] = []
    /// The values that the layout was given, if they are recorded.
    private(set) var variables: [Variable] = []
    private(set) var steps: [LayoutStep] = []
    /// The number of steps, even if they are not recorded.
    private(set) var stepCount = 0
    /// A fingerprint of the steps, without their lengths.
    private(set) var shape = Fingerprint()
    /// A fingerprint that includes the steps of nested structures, and all lengths.
    private(set) var wholeShape = Fingerprint()
    /// The lengths of all steps that have one.
    private(set) var lengths: [Int] = []
    /// Why the walk ended early.
    var error: WireError?
    /// Whether a structure with its own layout rejected its fields.
    var isRefusedInside = false
    /// Where the next field would start.
    var offset = 0
    /// The structures around the next field.
    var path: FieldPath = []
    /// The number of enclosing structures that have their own layout.
    var depth = 0
    /// Whether a field has consumed all remaining bytes.
    var isAtEnd = false
    private var lastBytes: StaticString?

    /// More bytes than any message has.
    static let plenty = 1 << 40

    init(
        chosen: [Int: UInt64],
        fill: UInt64 = 0,
        isWritten: Bool = false,
        byteOrder: ByteOrder = .little,
        layoutID: @escaping (any WireStructure) -> LayoutID = { _ in 0 }
    ) {
        self.chosen = chosen
        self.fill = fill
        self.isWritten = isWritten
        self.byteOrder = byteOrder
        self.layoutID = layoutID
    }

    /// Whether the layout rejected the value `number`.
    func refuses(_ number: Int) -> Bool {
        guard let error, offsets.indices.contains(number) else { return false }
        return error.offset == offsets[number]
    }

    /// The value of the next field. `initial` is the layout's default for it.
    func value(_ name: StaticString, initial: UInt64, width: Int, _ format: () -> FieldFormat) -> UInt64 {
        let value = chosen[count] ?? (initial == 0 ? fill : initial)
        if isWritten {
            let style = FieldStyle(format(), width: width)
            variables.append(Variable(path: path + [name.description], value: value, width: width, style: style))
        }
        offsets.append(offset)
        offset += width
        return value
    }

    /// How many bytes are left, for a layout that asks.
    func remaining() -> Int {
        if isAtEnd { return 0 }
        defer { offsets.append(offset) }
        if isWritten {
            variables.append(Variable(path: path, value: 1, width: 0, style: .decimal, isQuestion: true))
        }
        return chosen[count] == 0 ? 0 : Self.plenty
    }

    /// Records a step of the layout being walked. Its lengths are stored separately.
    func step(_ name: StaticString, _ kind: UInt64, _ lengths: [Int] = [], _ step: () -> LayoutStep) {
        noteInside(name, kind, lengths)
        guard depth == 0 else { return }
        lastBytes = nil
        append(name, kind, lengths, step)
    }

    /// Records a byte field. Consecutive fields with one name become one repeated step.
    func bytes(_ name: StaticString, _ length: Int, _ step: () -> LayoutStep) {
        noteInside(name, 2, [length])
        guard depth == 0 else { return }
        if let lastBytes, lastBytes.utf8Start == name.utf8Start {
            lengths[lengths.count - 1] += 1
        } else {
            append(name, 2, [length, 1], step)
            lastBytes = name
        }
    }

    private func noteInside(_ name: StaticString, _ kind: UInt64, _ lengths: [Int]) {
        wholeShape.mix(kind)
        wholeShape.mix(name)
        for length in lengths { wholeShape.mix(UInt64(truncatingIfNeeded: length)) }
    }

    private func append(_ name: StaticString, _ kind: UInt64, _ lengths: [Int], _ step: () -> LayoutStep) {
        stepCount += 1
        shape.mix(kind)
        shape.mix(name)
        if !lengths.isEmpty { self.lengths += lengths }
        if isWritten { steps.append(step()) }
    }
}

/// A hash of a sequence of numbers and names.
struct Fingerprint: Hashable {
    private(set) var value: UInt64 = 0

    mutating func mix(_ number: UInt64) {
        value = (value ^ number &+ 1) &* 0x9E37_79B9_7F4A_7C15
        value ^= value >> 29
    }

    mutating func mix(_ name: StaticString) {
        name.withUTF8Buffer { for byte in $0 { mix(UInt64(byte)) } }
    }
}
