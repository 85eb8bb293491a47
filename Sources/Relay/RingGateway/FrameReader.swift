import ClusterServices

/// Why the connection between two halves of a gateway has to be closed.
public enum LinkFault: Error, Sendable, Equatable, CustomStringConvertible {
    case oversizeFrame(UInt32)
    case malformed(String)
    case version(UInt8)
    case otherGroups([String])
    case sameRingName
    case silence(milliseconds: Int64)
    case stopped

    public var description: String {
        switch self {
        case .oversizeFrame(let length):
            "the far side announced a frame of \(length) bytes, but the limit is \(GatewayFrame.largestLength)"
        case .malformed(let what): "protocol error from the far gateway: \(what)"
        case .version(let version):
            """
            the far side speaks version \(version) of the protocol, and this gateway version \(GatewayFrame.version): \
            upgrade the older one
            """
        case .otherGroups(let groups):
            "the far side carries the groups \(groups): configure the same groups on both sides"
        case .stopped: "the far gateway has stopped"
        case .sameRingName: "the far ring has the same name as this one: change rings[].name at one site"
        case .silence(let milliseconds):
            "nothing received for \(milliseconds) ms: check the network and the far gateway"
        }
    }
}

/// Splits a byte stream into frames. Between calls of `append` it keeps at most one incomplete frame.
public struct FrameReader: Sendable {
    private var bytes: [UInt8] = []
    private var start = 0

    public init() {}

    /// Adds received bytes. Call `next` until it returns nil before adding more.
    public mutating func append(_ more: [UInt8]) {
        bytes.removeFirst(start)
        start = 0
        bytes += more
    }

    /// The next complete frame. An oversize frame is refused as soon as its length field has arrived.
    public mutating func next() throws(LinkFault) -> GatewayFrame? {
        var cursor = Cursor(rest: bytes[start...])
        guard cursor.rest.count >= 4 else { return nil }
        let length: UInt32 = try cursor.number()
        guard length <= GatewayFrame.largestLength else { throw .oversizeFrame(length) }
        guard cursor.rest.count >= length else { return nil }
        cursor.rest = cursor.rest.prefix(Int(length))
        start += 4 + Int(length)
        let frame = try cursor.frame()
        guard cursor.rest.isEmpty else {
            throw .malformed("\(cursor.rest.count) bytes follow the last field of a frame")
        }
        return frame
    }
}

private struct Cursor {
    var rest: ArraySlice<UInt8>

    /// PROCESSOR_COUNT_MAX of corosync.
    private static let memberLimit = 384

    mutating func frame() throws(LinkFault) -> GatewayFrame {
        switch try byte() {
        case 1:
            let version = try byte()
            guard version == GatewayFrame.version else { throw .version(version) }
            let incarnation: UInt64 = try number()
            let window: UInt32 = try number()
            let count: UInt8 = try number()
            var hello = GatewayFrame.Hello(incarnation: incarnation, window: window, ring: try name(), groups: [])
            for _ in 0..<count { hello.groups.append(try name()) }
            return .hello(hello)
        case 2:
            let sequence: UInt64 = try number()
            let group: UInt8 = try number()
            let node: UInt32 = try number()
            let pid: UInt32 = try number()
            return .record(
                sequence: sequence,
                .message(group: group, from: CPGProcess(node: node, pid: pid), payload: Array(try read(rest.count)))
            )
        case 3:
            let sequence: UInt64 = try number()
            let code: UInt8 = try number()
            let lost: UInt64 = try number()
            guard let reason = GapReason(rawValue: code) else { throw .malformed("unknown reason \(code) for a gap") }
            return .record(sequence: sequence, .gap(reason, lost: lost))
        case 4: return .acknowledgement(sequence: try number())
        case 5: return .ping(stamp: try number(), try ring())
        case 6: return .pong(stamp: try number())
        case 7: return .goodbye
        case let type: throw .malformed("unknown frame type \(type)")
        }
    }

    private mutating func ring() throws(LinkFault) -> RingSummary {
        var ring = RingSummary(node: try number(), members: [])
        let state = try byte()
        guard state <= 2 else { throw .malformed("unknown quorum state \(state)") }
        if state > 0 {
            ring.quorum = try RingSummary.Quorum(
                isQuorate: state == 2,
                total: number(),
                expected: number(),
                needed: number()
            )
        }
        guard rest.count <= 4 * Self.memberLimit else {
            throw .malformed("a ring has more than \(Self.memberLimit) members")
        }
        while !rest.isEmpty { ring.members.append(try number()) }
        return ring
    }

    private mutating func name() throws(LinkFault) -> String {
        let count = Int(try byte())
        guard let name = String(validating: try read(count), as: UTF8.self) else {
            throw .malformed("a name is not UTF-8")
        }
        return name
    }

    private mutating func byte() throws(LinkFault) -> UInt8 { try number() }

    mutating func number<Number: FixedWidthInteger>() throws(LinkFault) -> Number {
        try read(Number.bitWidth / 8).reversed().reduce(0) { $0 << 8 | Number($1) }
    }

    private mutating func read(_ count: Int) throws(LinkFault) -> ArraySlice<UInt8> {
        guard rest.count >= count else { throw .malformed("a frame ends before its last field") }
        defer { rest = rest.dropFirst(count) }
        return rest.prefix(count)
    }
}
