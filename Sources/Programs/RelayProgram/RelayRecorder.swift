import ClusterTransport
import Configuration
import EngineKit
import LinuxRuntime
import Logging

/// The last packets of a relay, in a file for each wire: in one file every packet of the ring would count twice.
struct RelayRecorder {
    /// Takes datagrams to and from old nodes, as they travel.
    let old: PacketRecorder
    /// Takes packets of the ring to and from the daemon, without knet, whose pings the relay answers for dead nodes too.
    let daemon: PacketRecorder
    private let wires: [FlightRecorder]

    /// Files go, as a service, into a folder that a fenced host still has.
    init(logger: Logger) throws {
        var limits = FlightRecorder.Limits()
        // It is locked memory, on a host that has services to run.
        limits.memory = 2 << 20
        let folder = "\(RuntimeFolder.ofService ?? RuntimeFolder.ofThisBoot)/recordings"
        wires = ["relay-old", "relay-daemon"].map { FlightRecorder(folder: folder, name: $0, limits: limits, logger: logger) }
        old = try PacketRecorder(path: nil, direction: .all, flight: wires[0], logger: logger)
        daemon = try PacketRecorder(path: nil, direction: .all, flight: wires[1], logger: logger)
    }

    /// The files that were written last.
    var latestFiles: [String] { wires.compactMap(\.latestFile) }

    /// There are to be files of `event`, soon.
    func note(_ event: String, at now: Instant) { for wire in wires { wire.note(event, at: now) } }

    /// Writes files of `event` at once.
    func record(_ event: String, at now: Instant) { for wire in wires { wire.record(event, at: now) } }

    /// Writes the files that are due.
    func advance(to now: Instant) { for wire in wires { wire.advance(to: now) } }
}
