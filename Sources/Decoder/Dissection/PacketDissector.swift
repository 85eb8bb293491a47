import Captures
import TotemSecurity
import TotemWire
import WireFormat

/// Dissects packets one at a time, in file order. It keeps a bounded amount of state for later packets: conversations,
/// rings and partial messages.
public struct PacketDissector {
    private var decapsulator = Decapsulator()
    private var cman = CmanDissector()
    private var totem: TotemDissector
    private var dlm = DLMDissector()
    private var quorumDevice = QuorumDeviceDissector()
    private var sctp = SCTPDissector()
    private var recorded = RecordedPackets()
    private var firstTime: Int64?

    private let source: (any PacketSource)?

    /// `source` supplies the names of files and interfaces. `keys` are tried on encrypted packets, and the empty key
    /// always is.
    public init(source: (any PacketSource)? = nil, keys: [SecurityKey] = []) {
        self.source = source
        totem = TotemDissector(keys: keys)
    }

    /// The parts of each packet to dissect.
    public var interest = Interest.everything { didSet { updateExtent() } }
    /// The fields whose values a result stores by name. The parts of a packet that they need are dissected too. Unless
    /// `interest` includes all fields, a result has only these.
    public var selection: FieldSelection? { didSet { updateExtent() } }
    /// Whether results have the frame's bytes and the fields of its headers too (`Dissection.headers`).
    public var keepsFrames = false { didSet { updateExtent() } }

    private var extent = DissectionExtent(interest: .everything, selection: nil, keepsFrames: false)

    private mutating func updateExtent() {
        extent = DissectionExtent(interest: interest, selection: selection, keepsFrames: keepsFrames)
    }

    /// Takes unreadable datagrams on these ports for a cluster's, like those on the default ports.
    package mutating func expectCluster(on ports: some Sequence<UInt16>) {
        for port in ports { totem.expect(port: port) }
    }

    /// Dissects `packet` into `result`.
    public mutating func dissect(_ packet: CapturedPacket, into result: Dissection) {
        decapsulator.decapsulate(packet, into: &result.content)
        let start = firstTime ?? packet.time
        firstTime = start
        result.begin(packet, firstTime: start)
        if result.inputCount <= result.input || result.interfaceCount <= result.interface ?? -1 {
            Self.nameOrigin(of: result, by: source)
        }
        if result.extent !== extent { result.adopt(extent) }
        if extent.readsHeaders { Self.readHeaders(of: packet, into: result) }
        guard !result.interest.isEmpty else { return }
        if result.interest.contains(.text) { noteHeaders(of: result) }
        if result.content.kind == .datagram, let payload = result.content.payload(in: packet) {
            dissect(datagram: payload, into: result)
        } else {
            dissectOther(packet, into: result)
        }
        // In a truncated packet, the truncation is the first problem and causes all others.
        if result.problems.count > 1, result.isCut { result.problems.keepFirst() }
        if !result.isTakenApart { Self.appendUnclaimed(packet, decapsulator, into: result) }
    }

    @inline(never)
    private static func readHeaders(of packet: CapturedPacket, into result: Dissection) {
        result.headers.beginBytes(packet.bytes, .frame)
        FrameHeaders.dissect(packet, result.content, into: result.headers)
    }

    /// Dissects anything but an unfragmented datagram.
    @inline(never)
    private mutating func dissectOther(_ packet: CapturedPacket, into result: Dissection) {
        switch result.content.kind {
        case .datagram: decapsulator.withPayload(of: result.content, in: packet) { dissect(datagram: $0, into: result) }
        case .fragment: result.message = "fragment"
        case .icmp:
            result.message = "icmp"
            if let message = ICMPMessage(result.content, in: packet) { result.detail.append(message) }
        case .arp: result.message = "arp"
        case .segment:
            decapsulator.withPayload(of: result.content, in: packet) { payload in
                if quorumDevice.dissect(payload, into: result) || dlm.dissect(payload, into: result) { return }
                result.detail.append(result.content.length)
                result.detail.append(" bytes of TCP")
                if result.interest.contains(.text) { LegacyDaemon.note(segmentOf: result) }
            }
        case .other where result.content.isSCTP:
            sctp.dissect(UnsafeRawBufferPointer(rebasing: packet.bytes[result.content.rest.range]), into: result)
        case .other:
            if case .unsupported(let number) = packet.linkType {
                result.notes.add {
                    $0.append("link type ")
                    $0.append(number)
                    $0.append(" is not decoded")
                }
            }
            if let layer = result.content.protocols.innermost, layer.isTunnel {
                result.notes.add {
                    $0.append("the payload of ")
                    $0.append(layer.name)
                    $0.append(" is not decoded")
                }
            }
        }
    }

    @inline(always)
    private mutating func dissect(datagram payload: UnsafeRawBufferPointer, into result: Dissection) {
        result.message = "unknown"
        if result.wantsCarriedMessages { noteRecording(of: payload, into: result) }
        let outcome = totem.dissect(payload, into: result)
        if result.interest.contains(.layers), result.envelope != nil || result.dialect == nil {
            result.layers.add(.datagram, payload)
        }
        if case .recognised = outcome { return }
        dissect(noTotem: payload, outcome, into: result)
    }

    @inline(never)
    private mutating func dissect(
        noTotem payload: UnsafeRawBufferPointer,
        _ outcome: TotemDissector.Outcome,
        into result: Dissection
    ) {
        if cman.dissect(payload, into: result) { return }
        if case .encrypted(let suspicion) = outcome, totem.describe(suspicion, into: result) { return }
        result.detail.append(result.content.length)
        result.detail.append(" bytes")
    }

    /// Checks whether the capture already contains this datagram.
    @inline(always)
    private mutating func noteRecording(of payload: UnsafeRawBufferPointer, into result: Dissection) {
        guard let earlier = recorded.earlier(result, payload) else { return }
        result.earlierRecording = earlier
        if result.interest.contains(.text) { Self.note(earlier, into: result) }
    }

    @inline(never)
    static func note(_ earlier: EarlierRecording, into result: Dissection) {
        result.notes.add {
            $0.append("recorded twice: is frame ", earlier.frame)
            guard result.isOfSeveralInputs, earlier.delay != 0 else { return }
            $0.append(", ")
            $0.append(seconds: Int64(clamping: earlier.delay.magnitude))
            $0.append(earlier.delay > 0 ? " s later" : " s earlier")
        }
    }

    /// Reports problems and notes for the headers below the cluster protocols.
    @inline(always)
    private func noteHeaders(of result: Dissection) {
        if result.commentList != nil { Self.noteComments(of: result) }
        if let problem = result.content.problem { Self.note(problem, into: result) }
        let fragments = result.content.fragments
        let abandoned = result.content.abandonedDatagrams
        if fragments > 1 { result.notes.add("reassembled from ", fragments, " IP fragments") }
        if abandoned > 0 { result.notes.add("", abandoned, " incomplete IP datagrams discarded") }
    }

    @inline(never)
    private static func noteComments(of result: Dissection) {
        for comment in result.comments {
            result.notes.add { note in
                note.append("comment: ")
                note.append(foreign: comment)
            }
        }
    }

    @inline(never)
    private static func note(_ problem: FrameProblem, into result: Dissection) {
        result.problems.add { $0.append(problem.description) }
    }

    /// Adds the bytes that no protocol claims.
    @inline(never)
    private static func appendUnclaimed(_ packet: CapturedPacket, _ decapsulator: Decapsulator, into result: Dissection)
    {
        if result.content.kind == .datagram || result.content.kind == .segment {
            decapsulator.withPayload(of: result.content, in: packet) { appendData($0, into: result) }
        } else if result.content.rest.count > 0 {
            appendData(UnsafeRawBufferPointer(rebasing: packet.bytes[result.content.rest.range]), into: result)
        }
    }

    /// Updates the names after a packet has arrived from a new file or interface.
    @inline(never)
    private static func nameOrigin(of result: Dissection, by source: (any PacketSource)?) {
        guard let source else { return }
        if result.inputCount <= result.input { result.inputNames = source.inputs }
        if let interface = result.interface, result.interfaceCount <= interface {
            result.interfaceNames = source.interfaces.map(\.name)
        }
    }

    /// Bytes that no protocol claims, as a field, so that they are in every listing.
    private static func appendData(_ bytes: UnsafeRawBufferPointer, into result: Dissection) {
        guard bytes.count > 0 else { return }
        result.upperProtocols.append(dataProtocol)
        guard result.wantsFields else { return }
        result.tree.beginBytes(bytes, .datagram)
        result.tree.beginProtocol(dataProtocol, at: 0)
        let range = ByteRange(start: 0, count: bytes.count)
        result.tree.field(dataProtocol, .bytes(range), at: range, .decimal)
        result.tree.endProtocol(at: bytes.count)
        result.ownNodes = result.tree.nodes.count
    }

    /// The protocol name for unclaimed bytes, as in tshark.
    static let dataProtocol: StaticString = "data"
}
