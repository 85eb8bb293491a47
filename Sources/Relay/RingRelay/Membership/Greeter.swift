import EngineKit
import TotemWire
import WireFormat

/// Writes the greetings of one relay process, and recognises the answers to them.
struct Greeter: Sendable {
    private var greeting = RelayGreeting()
    private var latest: GreetingExtension.Stamp
    private let isOverKnet: Bool

    /// Bytes before a greeting that goes to corosync's port over udpu: a hold cancel.
    static let udpuPrefixLength = 25

    init(_ configuration: RelayConfiguration) {
        greeting.node = configuration.node
        greeting.fingerprint = configuration.fingerprint
        latest = GreetingExtension.Stamp(incarnation: configuration.incarnation)
        isOverKnet = configuration.isOverKnet
    }

    var fingerprint: UInt64 { greeting.fingerprint }

    /// Whether `echo` is the stamp of a greeting that this process has sent within `span`.
    func recognises(_ echo: GreetingExtension.Stamp, within span: Interval, at now: Instant) -> Bool {
        echo.incarnation == latest.incarnation && echo.time > 0 && echo.time <= latest.time
            && now - Instant(nanoseconds: echo.time) <= span
    }

    /// Greets `node` on `path`. Path and stamp of `content` are filled in here.
    mutating func greet(
        _ node: UInt32,
        on path: RelayPath,
        _ content: (progress: RelayProgress, oldForm: RingForm?, tail: GreetingExtension),
        at now: Instant,
        into effects: inout RelayEffects
    ) {
        latest.time = max(latest.time + 1, now.nanoseconds)
        greeting.progress = content.progress
        greeting.oldForm = content.oldForm
        var datagram = Datagram(greeting: greeting, tail: content.tail)
        datagram.tail.path = UInt8(path.number)
        datagram.tail.stamp = latest
        if case .direct = path, !isOverKnet { datagram.prefix = harmlessPacket }
        // So few bytes always fit.
        guard let range = try? effects.keep(&datagram) else { return }
        effects.transmit(range, to: .relay(node, path))
    }

    /// A probe also reaches corosync, which logs every datagram over udpu that is not Totem. It ignores a hold cancel
    /// of another ring, and whatever follows it (corosync v3.1.9, exec/totemsrp.c:3824 and 4944). knet drops a datagram
    /// of another version silently.
    private var harmlessPacket: HoldCancel<Corosync3> {
        var packet = HoldCancel<Corosync3>()
        packet.header.type = TotemMessageKind.holdCancel.rawValue
        packet.header.setSender(greeting.node)
        return packet
    }

    private struct Datagram: WireStructure {
        var prefix: HoldCancel<Corosync3>?
        var greeting = RelayGreeting()
        var tail = GreetingExtension()

        mutating func visit<V: WireVisitor>(_ visitor: inout V) throws(WireError) {
            try prefix?.visit(&visitor)
            try greeting.visit(&visitor)
            try tail.visit(&visitor)
        }
    }
}
