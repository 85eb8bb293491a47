import Captures
import OutageLedger

/// A jump of the clock that dated a capture.
package struct ClockStep {
    /// Of the first packet after it, as corrected for earlier steps.
    package var time: Int64
    /// Negative if the clock was set back.
    package var length: Int64

    /// The packets of several interfaces can be out of order by less than this.
    package static let shortest = 2 * Span.second
}

/// The files of one host, one after the other, on a clock without steps and cut to a period.
package final class HostPackets: PacketSource {
    package let inputs: [String]
    package private(set) var interfaces: [CaptureInterface] = []
    /// The steps that were undone so far.
    package private(set) var steps: [ClockStep] = []
    /// The time of the last packet of each file that another one follows.
    package private(set) var seams: [Int64] = []
    private var paths: ArraySlice<String>
    private(set) var reader: PacketReader?
    private var firstInterface = 0
    private var failure: CaptureError?
    private var frame = 0
    /// What is added to the times in the files.
    private var shift: Int64
    /// The time of the latest packet on each interface, and on any.
    private var latest: [Int64] = []
    private var last: Int64 = 0
    private var forwardSteps: ArraySlice<ClockStep>
    /// The times that an earlier pass gave to the packets, which knew no forward steps, are this much later.
    private var lag: Int64 = 0
    private let period: ClosedRange<Int64>

    private static let stepLimit = 64

    package init(
        _ paths: [String],
        offset: Int64 = 0,
        forwardSteps: [ClockStep] = [],
        period: ClosedRange<Int64> = .min...(.max)
    ) {
        inputs = [paths[0]]
        self.paths = paths[...]
        shift = offset
        self.forwardSteps = forwardSteps[...]
        self.period = period
    }

    /// A file that is damaged does not keep the later ones from being read. Its error comes at the end.
    package func receive() throws(CaptureError) -> PacketArrival {
        while reader != nil || !paths.isEmpty {
            do throws(CaptureError) {
                if reader == nil, let path = paths.popFirst() {
                    if frame > 0 { seams.append(last) }
                    firstInterface = interfaces.count
                    reader = try PacketReader(path: path)
                }
                guard let current = reader, var packet = try current.next() else {
                    reader = nil
                    continue
                }
                if adjust(&packet, of: current) { return .packet(packet) }
            } catch {
                failure = failure ?? error
                reader = nil
            }
        }
        guard let error = failure else { return .end }
        failure = nil
        throw error
    }

    /// Returns whether the packet lies in the period.
    private func adjust(_ packet: inout CapturedPacket, of reader: PacketReader) -> Bool {
        let interface = packet.interface ?? 0
        if firstInterface + interface >= interfaces.count {
            interfaces += reader.interfaces.dropFirst(interfaces.count - firstInterface)
        }
        if interface >= latest.count { latest += Array(repeating: 0, count: interface + 1 - latest.count) }
        var time = Moment(time: Moment(time: packet.time).time &+ shift).time
        var length: Int64 = 0
        if time < latest[interface] - ClockStep.shortest, steps.count < Self.stepLimit {
            length = time - last
        } else if let step = forwardSteps.first, time + lag >= step.time {
            length = forwardSteps.removeFirst().length
            lag += length
        }
        if length != 0 {
            shift &-= length
            time -= length
            steps.append(ClockStep(time: time, length: length))
        }
        latest[interface] = time
        last = max(last, time)
        frame += 1
        packet.frame = frame
        packet.time = time
        packet.interface = packet.interface.map { $0 + firstInterface }
        return period.contains(time)
    }
}
