import CPcap
import Glibc

/// Merges the packets of several interfaces by time, with one sequence of frame numbers. Each packet records its
/// interface.
public final class LiveCaptures: PacketSource {
    /// The captures, in the order of `interfaces`.
    public let captures: [LiveCapture]

    private let stop: StopSignals
    /// The oldest pending packet of each capture, and the time at which it was read, in milliseconds.
    private var heads: [(packet: CapturedPacket, since: Int)?]
    /// The capture whose packet was returned last. Its bytes are valid until that capture is read again.
    private var last: Int?
    private var frame = 0
    private var hasReportedIdle = false

    /// How long a packet waits for older packets from other interfaces. It must exceed the time for which the kernel
    /// may buffer them.
    private static let reorderTimeout = 2 * Int(LiveCapture.batchTime)

    /// Starts to capture on all `interfaces` until one of `stop` is pending.
    public init(interfaces: [String], options: LiveCapture.Options = .init(), stop: StopSignals) throws(CaptureError) {
        var captures: [LiveCapture] = []
        for interface in interfaces {
            captures.append(try LiveCapture(interface: interface, options: options, stop: stop))
        }
        self.captures = captures
        self.stop = stop
        heads = captures.map { _ in nil }
    }

    public var interfaces: [CaptureInterface] { captures.flatMap(\.interfaces) }

    /// A single input, whatever the number of interfaces.
    public var inputs: [String] { [captures.map(\.name).joined(separator: ", ")] }

    public func receive() throws(CaptureError) -> PacketArrival {
        if let last { heads[last] = nil }
        last = nil
        while !stop.isPending {
            let now = Self.milliseconds()
            for (index, capture) in captures.enumerated() where heads[index] == nil {
                heads[index] = try capture.availablePacket().map { ($0, now) }
            }
            let oldest = heads.indices.filter { heads[$0] != nil }.min { time(of: $0) < time(of: $1) }
            guard let oldest, let head = heads[oldest] else {
                guard hasReportedIdle else {
                    hasReportedIdle = true
                    return .idle
                }
                wait(atMost: LiveCapture.signalInterval)
                continue
            }
            let rest = head.since + Self.reorderTimeout - now
            guard rest <= 0 || heads.allSatisfy({ $0 != nil }) else {
                wait(atMost: Int32(rest))
                continue
            }
            hasReportedIdle = false
            last = oldest
            frame += 1
            var packet = head.packet
            packet.frame = frame
            packet.interface = oldest
            return .packet(packet)
        }
        return .end
    }

    private func time(of index: Int) -> Int64 { heads[index]?.packet.time ?? .max }

    /// Waits for packets on the captures that have none pending.
    private func wait(atMost milliseconds: Int32) {
        var descriptors = captures.indices.filter { heads[$0] == nil }
            .map { pollfd(fd: captures[$0].descriptor, events: Int16(POLLIN), revents: 0) }
        poll(&descriptors, nfds_t(descriptors.count), milliseconds)
    }

    private static func milliseconds() -> Int {
        var now = timespec()
        clock_gettime(CLOCK_MONOTONIC, &now)
        return now.tv_sec * 1000 + now.tv_nsec / 1_000_000
    }
}
