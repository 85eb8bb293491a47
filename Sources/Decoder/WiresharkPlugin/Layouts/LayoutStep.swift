import WireFormat

/// One step of reading a message: a field, a structure, a list, or a decision about what follows. A layout is a list of
/// steps in wire order. Unlike a `visit` function, it can be inspected and translated into another language.
indirect enum LayoutStep: Hashable {
    /// An integer.
    case number(String, type: String, FieldOrder, FieldStyle)
    /// Bytes.
    case bytes(String, LengthRule, FieldStyle)
    /// Text up to a NUL, of at most `limit` bytes.
    case terminated(String, limit: Int)
    /// Everything up to the end.
    case payload(String)
    /// A structure that has a layout of its own.
    case structure(String, LayoutID)
    /// A sequence of structures. Without a rule, it extends to the end.
    case list(String, LayoutID, LengthRule?)
    /// A sequence of integers.
    case numbers(String, type: String, FieldOrder, LengthRule, FieldStyle)
    /// A repeated step. If its length is an element of a list, each repetition uses the next element.
    case repeated(LayoutStep, LengthRule)
    /// What follows depends on the value of a field that was read before.
    case choice(FieldPath, [LayoutCase], otherwise: [LayoutStep])
    /// What follows depends on whether bytes are left.
    case whereMore([LayoutStep], otherwise: [LayoutStep])
    /// The message is rejected unless an earlier field has one of these values.
    case check(FieldPath, AcceptedValues)
}

/// The steps that follow certain values of a field.
struct LayoutCase: Hashable {
    var values: [UInt64]
    var steps: [LayoutStep]
}

/// The names that lead to a field: those of structures, and its own. Layouts may have dots in a name.
typealias FieldPath = [String]

/// A layout by its number.
typealias LayoutID = Int

/// The byte order of an integer.
enum FieldOrder: Hashable {
    case little, big
    /// That of the sender.
    case sender
}

/// How many bytes, elements or repetitions there are.
enum LengthRule: Hashable {
    case constant(Int)
    /// This many, or as many as remain.
    case upTo(Int)
    /// The value of a field.
    case value(FieldPath)
    /// A constant minus the value of a field.
    case rest(of: Int, FieldPath)
    /// The value of a field minus a constant, divided by another constant.
    case quotient(FieldPath, less: Int, by: Int)
    /// The padding that rounds the value of a field up to a multiple.
    case filler(FieldPath, multiple: Int)
    /// The product of two fields.
    case product(FieldPath, FieldPath)
}

/// The values of a field that a receiver accepts.
enum AcceptedValues: Hashable {
    case atMost(Int)
    case oneOf([UInt64])
}

/// A comparable form of `FieldFormat`, in which its functions are replaced by their results.
enum FieldStyle: Hashable {
    case decimal, hexadecimal, text, address, hardwareAddress, padding
    case labels([Label])
    case flags([Label])

    /// A value, or the bits of a flag, with its name.
    struct Label: Hashable {
        var value: UInt64
        var text: String
    }

    /// The style of a field that has `width` bytes.
    init(_ format: FieldFormat, width: Int) {
        switch format {
        case .decimal: self = .decimal
        case .hexadecimal: self = .hexadecimal
        case .text: self = .text
        case .ipAddress: self = .address
        case .hardwareAddress: self = .hardwareAddress
        case .padding: self = .padding
        case .flags(let labels): self = .flags(labels.map { Label(value: $0.mask, text: $0.name) })
        case .labelled(let label):
            // No supported protocol names greater values.
            let last: UInt64 = width == 1 ? 0xFF : 0xFFF
            var labels: [Label] = []
            // Without the optimiser, iterating over a range costs many times as much as the calls.
            var value: UInt64 = 0
            while value <= last {
                if let text = label(value) { labels.append(Label(value: value, text: text.description)) }
                value += 1
            }
            self = .labels(labels)
        }
    }

    /// Values that a layout may depend on because they have a name.
    var namedValues: [UInt64] {
        switch self {
        case .labels(let labels), .flags(let labels): labels.map(\.value)
        default: []
        }
    }
}

extension LayoutStep {
    /// The name of the field that it reads; nil for a decision.
    var name: String? {
        switch self {
        case .number(let name, _, _, _), .bytes(let name, _, _), .terminated(let name, _), .payload(let name),
            .structure(let name, _),
            .list(let name, _, _), .numbers(let name, _, _, _, _):
            name
        case .repeated(let step, _): step.name
        case .choice, .whereMore, .check: nil
        }
    }
}
