import Captures
import TotemWire
import WireFormat

/// A wire generation.
public enum Dialect: UInt8, Sendable, Hashable, CaseIterable {
    /// Legacy cman, oldest first.
    case cman2a, cman2b, cman3, cman4, cman5
    /// Totem, oldest first.
    case totem2005, openais080, corosync1, corosync2, corosync3

    /// The Totem dialect of `generation`.
    public init(_ generation: TotemGeneration) {
        switch generation {
        case .totem2005: self = .totem2005
        case .openais080: self = .openais080
        case .corosync1: self = .corosync1
        case .corosync2: self = .corosync2
        case .corosync3: self = .corosync3
        }
    }

    /// The generation of Totem; nil for legacy cman.
    public var generation: TotemGeneration? {
        switch self {
        case .cman2a, .cman2b, .cman3, .cman4, .cman5: nil
        case .totem2005: .totem2005
        case .openais080: .openais080
        case .corosync1: .corosync1
        case .corosync2: .corosync2
        case .corosync3: .corosync3
        }
    }

    @inline(__always)
    public var name: StaticString {
        switch self {
        case .cman2a: "cman-2a"
        case .cman2b: "cman-2b"
        case .cman3: "cman-3"
        case .cman4: "cman-4"
        case .cman5: "cman-5"
        case .totem2005: TotemGeneration.totem2005.name
        case .openais080: TotemGeneration.openais080.name
        case .corosync1: TotemGeneration.corosync1.name
        case .corosync2: TotemGeneration.corosync2.name
        case .corosync3: TotemGeneration.corosync3.name
        }
    }
}

/// The position of a message in the total order of all rings: the ring, the mcast that holds its last byte, and its
/// index in that mcast.
public struct DeliveryOrder: Sendable, Hashable, Comparable {
    public var ring: RingID
    /// Sequence number of the mcast.
    public var sequence: UInt32
    /// Number among the messages of the mcast, from 0.
    public var index: Int

    public static func < (left: DeliveryOrder, right: DeliveryOrder) -> Bool {
        (left.ring.sequence, left.ring.representative, left.sequence, left.index)
            < (right.ring.sequence, right.ring.representative, right.sequence, right.index)
    }
}

/// A message that a packet completes above the outer protocol.
public struct CarriedMessage: Sendable {
    /// Its name, e.g. `cpg.mcast`.
    public var message: StaticString
    /// Its row in the table of messages above totempg. Nil for messages of other protocols or of application groups,
    /// and for those that do not exist in their generation.
    public internal(set) var row: ServiceMessageRow?
    /// The kind of message above totempg; nil if there is no row, or if only the table knows the message.
    public var kind: ServiceMessageKind?
    /// The sender's node id; 0 if the protocol has none. In the Totem of 2005, this is cman's id, or the IPv4 address
    /// as a number if the node has no id yet.
    public var sender: UInt32
    /// Its position in the total order; nil for protocols without one.
    public var order: DeliveryOrder?
    /// Its fields in the tree, with those of the group header.
    public var nodes: Range<Int>
    /// Its fields without the group header, where the group is one of the daemons' own.
    public var contentNodes: Range<Int>
}

/// The result of dissecting one packet. `PacketDissector` overwrites it for each packet, so copy any value that must
/// last.
public final class Dissection {
    /// Number of the frame in the file, from 1.
    public internal(set) var frame = 0
    /// When it was recorded, in nanoseconds since 1970-01-01 00:00 UTC.
    public internal(set) var time: Int64 = 0
    /// Time since the first frame, in nanoseconds.
    public internal(set) var relativeTime: Int64 = 0
    /// An index into `inputNames`.
    public internal(set) var input = 0
    /// An index into `interfaceNames`, if the source names interfaces.
    public internal(set) var interface: Int?
    /// The frame's comments in the file.
    public var comments: [String] { commentList ?? [] }
    /// The first of `comments`.
    public var comment: String? { commentList?.first }
    /// Nil if there are none, which is cheap to check for every packet.
    private(set) var commentList: [String]?
    /// The time since the previous frame, in nanoseconds; 0 for the first frame.
    public internal(set) var timeSincePrevious: Int64 = 0
    /// The files that were merged, or the one input.
    public internal(set) var inputNames: [String] = [] {
        didSet { inputCount = inputNames.count }
    }
    /// Cached, because it is read for every packet.
    private(set) var inputCount = 0
    /// The interfaces that the source has named so far.
    public internal(set) var interfaceNames: [String] = [] {
        didSet { interfaceCount = interfaceNames.count }
    }
    /// Cached, because it is read for every packet.
    private(set) var interfaceCount = 0
    /// How many bytes of the frame were on the wire, and how many of them were recorded.
    public internal(set) var frameLength = (original: 0, recorded: 0)
    /// The frame's headers up to UDP.
    public internal(set) var content = Decapsulation()
    /// The earlier frame with the same packet, captured elsewhere. Nil for the first copy, and unless text, fields or
    /// carried messages are requested.
    public internal(set) var earlierRecording: EarlierRecording?
    /// The headers around the datagram with the bytes of the frame; empty unless `PacketDissector.keepsFrames`.
    public let headers = FieldTree()
    /// Names of the protocols above UDP.
    public internal(set) var upperProtocols = ProtocolNames()
    /// The wire generation; nil when the packet belongs to none.
    public internal(set) var dialect: Dialect?
    /// The other generations with identical bytes. For a packet without a dialect, the candidates.
    public internal(set) var alternatives = DialectSequence()
    /// The evidence for the dialect of a Totem packet.
    public var recognition: Recognition? {
        recognisedBy.map { Recognition(form: $0.form.text, choice: $0.evidence?.text) }
    }
    /// `recognition` in two bytes, because it is set for every packet but rarely read.
    var recognisedBy: (form: RecognisedForm, evidence: GenerationEvidence?)?
    /// The packet's security envelope.
    public internal(set) var envelope: TotemEnvelope?
    /// The parts of the packet that were dissected.
    public private(set) var interest = Interest.everything
    /// Whether any fields of the outer protocols are requested. If not, the tree may hold only those that the summary
    /// needs.
    public private(set) var wantsFields = true
    /// The extent for which `interest`, `wantsFields` and the trees were configured.
    private(set) var extent: DissectionExtent?
    /// The message's name.
    public internal(set) var message: StaticString = "other"
    /// The sender's node id, according to the packet.
    public internal(set) var node: UInt32?
    /// The ring it names.
    public internal(set) var ring: RingID?
    /// The packet's own fields, followed by those of its carried messages.
    public let tree = FieldTree()
    /// Whether the fields of its envelope are unknown, so that the raw bytes are shown.
    var isOpaque = false
    /// How many nodes of the tree belong to the packet itself.
    public internal(set) var ownNodes = 0
    /// The messages that it completes above the outer protocol.
    public internal(set) var carries: [CarriedMessage] = []
    /// The most recent group header, kept to reuse its memory.
    var groupHeader = GroupHeader()
    /// A cache of formatted endpoints, which persists across packets.
    let endpointNames = EndpointNames()
    /// The one-line summary, without the message's name.
    public internal(set) var detail = TextBuffer()
    /// Numeric data about rings, links and members; empty unless `PacketDissector.interest` requests it.
    public internal(set) var facts = PacketFacts()
    /// Empty unless `PacketDissector.interest` requests it.
    package internal(set) var payloads = PacketPayloads()
    /// Empty unless `PacketDissector.interest` requests it.
    package internal(set) var layers = PacketLayers()
    /// Errors in the packet's bytes.
    public internal(set) var problems = TextList()
    /// Remarks on anything unusual.
    public internal(set) var notes = TextList()

    public init() {}

    /// Appends the one-line summary: the message's name, in capitals if the protocol writes it so, and the detail.
    public func appendSummary(to text: inout TextBuffer) {
        appendSummary(to: &text, escaped: false)
    }

    /// Appends the one-line summary, optionally escaped for JSON.
    func appendSummary(to text: inout TextBuffer, escaped isEscaped: Bool) {
        if dialect?.generation != nil || dialect == nil {
            text.append(message)
        } else {
            for index in 0..<message.utf8CodeUnitCount {
                let byte = message.utf8Start[index]
                text.append(byte: (UInt8(ascii: "a")...UInt8(ascii: "z")).contains(byte) ? byte - 32 : byte)
            }
        }
        guard detail.count > 0 else { return }
        text.append(" ")
        detail.withBytes { if isEscaped { text.append(escaped: $0) } else { text.append($0) } }
    }

    /// Whether there are problems or notes.
    @inline(__always)
    var hasRemarks: Bool { !problems.isEmpty || !notes.isEmpty }

    /// Whether files were merged.
    package var isOfSeveralInputs: Bool { inputCount > 1 }

    /// Whether a line must name its interface.
    var isOfSeveralInterfaces: Bool { interfaceCount > 1 }

    /// The packet's file, if there are several.
    var fileName: String? {
        isOfSeveralInputs && inputNames.indices.contains(input) ? inputNames[input] : nil
    }

    /// The packet's interface, if the source names it.
    var interfaceName: String? {
        guard let interface, interfaceNames.indices.contains(interface), !interfaceNames[interface].isEmpty else {
            return nil
        }
        return interfaceNames[interface]
    }

    /// Whether a protocol above UDP or TCP has dissected the payload.
    var isTakenApart: Bool {
        content.kind == .segment ? !carries.isEmpty : !upperProtocols.isEmpty && !isOpaque
    }

    /// Whether an earlier frame has shown all that this one does.
    package var repeatsContent: Bool { earlierRecording.map { !$0.isCompleted } ?? false }

    /// Whether the capture truncated the frame, and the missing bytes are needed.
    package var isCut: Bool {
        if case .cut? = content.problem { true } else { false }
    }

    /// Whether more than the type of the outer message is requested.
    var wantsMessageBody: Bool {
        wantsFields || interest.contains(.origin) || interest.contains(.carried) || interest.contains(.text)
    }

    /// Whether carried messages must be dissected. The notes about a packet depend on them. A set literal would be
    /// shorter, but allocates an array for each packet unless the whole module is optimised at once.
    var wantsCarriedMessages: Bool {
        interest.contains(.carried) || interest.contains(.text) || interest.contains(.fields)
    }

    /// Configures this result for a dissector with `extent`.
    @inline(never)
    func adopt(_ extent: DissectionExtent) {
        self.extent = extent
        interest = extent.interest
        wantsFields = extent.wantsFields
        tree.keep(nodes: extent.keepsNodes, extent.selection)
        tree.wantsUnusedEntries = extent.wantsFields
        headers.keep(nodes: extent.keepsFrames, extent.selection)
    }

    /// Clears the previous packet. `content` must already describe `packet`.
    @inline(__always)
    func begin(_ packet: CapturedPacket, firstTime: Int64) {
        timeSincePrevious = frame == 0 ? 0 : packet.time &- time
        frame = packet.frame
        time = packet.time
        relativeTime = packet.time &- firstTime
        input = packet.input
        interface = packet.interface
        if commentList != nil || packet.commentList != nil { commentList = packet.commentList }
        frameLength = (packet.originalLength, packet.bytes.count)
        earlierRecording = nil
        headers.removeAll()
        upperProtocols.removeAll()
        dialect = nil
        alternatives = DialectSequence()
        recognisedBy = nil
        if envelope != nil { envelope = nil }
        message = "other"
        node = nil
        ring = nil
        tree.removeAll()
        ownNodes = 0
        isOpaque = false
        if !carries.isEmpty { carries.removeAll(keepingCapacity: true) }
        if interest.contains(.facts) || interest.contains(.payloads) || interest.contains(.plaintext) {
            facts.removeAll()
            payloads.removeAll()
        }
        if interest.contains(.layers) { layers.removeAll() }
        detail.removeAll()
        problems.removeAll()
        notes.removeAll()
    }
}
