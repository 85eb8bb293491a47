import Captures
import ClusterTransport
import EngineKit
import Glibc
import LinuxRuntime
import Logging

/// `ringbridge record`: captures a cluster's packets into a ring buffer, and saves it when the membership changes. It
/// sends nothing, reads no key and parses no packet.
public struct RecorderProcess {
    private static let packets = EventLoop.Token(rawValue: 0)
    private static let membership = EventLoop.Token(rawValue: 1)
    /// Bounded, so that a flood does not hold up signals and writes.
    private static let packetsPerTurn = 4096

    private let capture: LiveCapture
    private let poll: MembershipPoll
    private let logger: Logger
    private var incidents: IncidentRecorder
    private var hasFirstState = false
    private var reportedDrops = 0
    private var exitStatus: Int32?

    /// Records until a signal ends it or the interface goes away, and returns the exit status.
    public static func run(_ settings: RecorderSettings) throws -> Int32 {
        // Packets of a cluster without encryption hold its configuration, with the passwords of its fence devices.
        umask(0o077)
        let (filter, warning) = try settings.captureFilter()
        var options = LiveCapture.Options()
        options.filter = filter
        options.snapLength = settings.snapLength
        options.isPromiscuous = false
        let capture = try LiveCapture(interface: settings.interface, options: options, stop: StopSignals())
        let directory = try settings.prepareDirectory()
        // Before the first thread starts.
        let privilegeWarning = Privileges.files.keep()
        let loop = try EventLoop(handlingSignals: true)
        let logger = Logger(label: "recorder", factory: LineLogHandler.init)
        for case let text? in [warning, privilegeWarning] { logger.warning("\(text)") }
        if ClusterTool.path(of: MembershipState.tool) == nil {
            logger.warning(
                """
                \(MembershipState.tool) is not installed, so only SIGUSR1 saves a recording; \
                run the recorder on a cluster node
                """
            )
        }

        var limits = FlightRecorder.Limits()
        limits.memory = settings.mebibytes << 20
        limits.files = settings.files
        let flight = FlightRecorder(directory: directory, name: hostName, limits: limits, logger: logger)
        let aftermath = Interval.seconds(Int64(settings.secondsAfter))
        var process = RecorderProcess(
            capture: capture,
            poll: try MembershipPoll(),
            logger: logger,
            incidents: IncidentRecorder(flight, aftermath: aftermath, sizeLimit: 2 * limits.memory, logger: logger)
        )
        // libpcap owns the descriptor.
        let borrowed = FileDescriptor(owning: capture.descriptor)
        try loop.registry.watch(borrowed, as: packets)
        _ = borrowed.release()
        try loop.registry.watch(process.poll.wakeUp.reading, as: membership)
        logger.info("capturing on \(settings.interface) into \(settings.mebibytes) MiB; recordings go to \(directory)")
        try loop.run(&process)
        process.incidents.finish()
        logger.info("stopped")
        return process.exitStatus ?? 0
    }

    private init(capture: LiveCapture, poll: MembershipPoll, logger: Logger, incidents: IncidentRecorder) {
        self.capture = capture
        self.poll = poll
        self.logger = logger
        self.incidents = incidents
    }

    /// The short host name, which distinguishes the files of different nodes.
    private static var hostName: String {
        var name = [CChar](repeating: 0, count: 256)
        gethostname(&name, name.count - 1)
        let text = String(decoding: name.prefix { $0 != 0 }.map(UInt8.init(bitPattern:)), as: UTF8.self)
        let short = text.prefix { $0.isLetter || $0.isNumber || $0 == "-" || $0 == "_" }
        return short.isEmpty ? "host" : String(short)
    }

    private mutating func readPackets(at now: Instant) {
        do throws(CaptureError) {
            for _ in 0..<Self.packetsPerTurn {
                guard let packet = try capture.availablePacket() else { return }
                incidents.flight.add(packet)
            }
        } catch {
            logger.error("the capture has failed: \(error)")
            incidents.noteChange(at: now)
            exitStatus = 1
        }
    }
}

extension RecorderProcess: LoopParticipant {
    public var nextDeadline: Instant? { incidents.nextDeadline }

    public var isFinished: Bool { exitStatus != nil }

    public mutating func ready(_ token: EventLoop.Token, at now: Instant) {
        guard token == Self.membership else { return readPackets(at: now) }
        for state in poll.take() {
            logger.notice("\(state)")
            if hasFirstState { incidents.noteChange(at: now) }
            hasFirstState = true
        }
    }

    public mutating func advance(to now: Instant) {
        let drops = capture.counters.droppedByKernel
        if drops > reportedDrops {
            logger.warning(
                """
                the recording may have gaps: the kernel has dropped \(drops - reportedDrops) packets that the recorder \
                did not read in time
                """
            )
        }
        reportedDrops = drops
        incidents.advance(to: now)
    }

    public mutating func stopRequested(at now: Instant) { exitStatus = exitStatus ?? 0 }

    public mutating func recordingRequested(at now: Instant) {
        logger.notice("a recording was requested")
        incidents.noteChange(at: now)
    }
}
