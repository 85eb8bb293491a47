import Dissection

/// One message in a capture, read with the decoder's layout.
struct SentMessage: Sendable {
    /// In the order in which a receiver reads them. A fault in one layer garbles the layers that follow.
    enum Layer: Sendable, Comparable {
        case knet, totem, kernelCman, service
    }

    struct Field: Sendable {
        /// Such as `ring_id.rep`. All elements of a list have the same path.
        var path: String
        var range: Range<Int>
        var value: Value
    }

    enum Value: Sendable, Hashable, CustomStringConvertible {
        case number(UInt64)
        case text(String)
        case opaque

        var description: String {
            switch self {
            case .number(let number): number > UInt16.max ? "0x" + String(number, radix: 16) : "\(number)"
            case .text(let text): "'\(text)'"
            case .opaque: "binary data"
            }
        }
    }

    /// The decoder's name, such as `token` or `cpg.mcast`.
    var name: String
    var layer: Layer
    var dialect: Dialect?
    var isInsideKnet = false
    var sender: UInt32
    var capture = ""
    var frame: Int
    /// Orders the messages of a capture, of which a frame can hold several.
    var position = 0
    var length: Int
    /// The beginning of the message.
    var bytes: [UInt8]
    /// Without padding, which corosync does not initialise.
    var fields: [Field] = []
    /// Where the decoder stopped reading.
    var layoutEnd = 0
    /// Why the decoder could not read all of it.
    var problem: String?

    var isUnknown: Bool { name.hasSuffix(".unknown") }

    /// By how many bytes the data of an mcast exceeds the lengths of its messages; nil if those are not all known.
    var excess: Int? {
        guard let data = self["totempg.data"], let count = number("totempg.msg_count") else { return nil }
        var lengths: [Int] = []
        for field in fields where field.path == "totempg.msg_lens" {
            if case .number(let length) = field.value { lengths.append(Int(clamping: length)) }
        }
        return lengths.count == count ? lengths.reduce(data.range.count, -) : nil
    }

    subscript(path: String) -> Field? { fields.first { $0.path == path } }

    func number(_ path: String) -> UInt64? {
        if case .number(let number) = self[path]?.value { number } else { nil }
    }
}
