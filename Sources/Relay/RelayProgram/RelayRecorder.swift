import ClusterTransport
import Configuration
import EngineKit
import LinuxRuntime
import Logging

/// The relay's flight recorder. It writes one file per wire, because a single file would contain every packet of the
/// ring twice.
struct RelayRecorder {
    /// Records the datagrams to and from old nodes, as they appear on the network.
    let old: PacketRecorder
    /// Records the Totem packets to and from the daemon. It omits the knet layer, whose pings the relay answers even
    /// for dead nodes.
    let daemon: DaemonRecorder
    private let wires: [FlightRecorder]

    /// A service writes the files to a directory that survives fencing.
    init(keepsPayloads: Bool, logger: Logger) throws {
        var limits = FlightRecorder.Limits()
        // The memory is locked, and the host has services to run.
        limits.memory = 2 << 20
        let directory = "\(RuntimeDirectory.ofService ?? RuntimeDirectory.ofThisBoot)/recordings"
        wires = ["relay-old", "relay-daemon"].map {
            FlightRecorder(directory: directory, name: $0, limits: limits, logger: logger)
        }
        old = try PacketRecorder(path: nil, direction: .all, flight: wires[0], logger: logger)
        daemon = try DaemonRecorder(wires[1], keepsPayloads: keepsPayloads, logger: logger)
    }

    var latestFiles: [String] { wires.compactMap(\.latestFile) }

    /// Schedules files for `event`.
    func note(_ event: String, at now: Instant) { for wire in wires { wire.note(event, at: now) } }

    /// Writes files for `event` immediately.
    func record(_ event: String, at now: Instant) { for wire in wires { wire.record(event, at: now) } }

    /// Writes the files that are due.
    func advance(to now: Instant) { for wire in wires { wire.advance(to: now) } }
}
