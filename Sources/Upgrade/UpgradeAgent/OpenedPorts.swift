import LinuxRuntime
import UpgradeDriver

/// The UDP ports that the driver opens in firewalld. It records each one first, so that it later closes only its own.
final class OpenedPorts {
    private struct Record: Hashable {
        var port: UInt16
        /// Nil for the default zone, which is what release 0.1.0 used.
        var zone: String?
    }

    private let ring: RingAddresses
    private lazy var firewalld = Result { try Firewalld.running(for: ring) }
    /// As they were before the request's first change. A port must stay open across a reload, too.
    private lazy var zones = Result {
        try firewalld.get().map { try $0.ringZones() + $0.ringZones(isPermanent: true) } ?? []
    }

    init(ring: RingAddresses) { self.ring = ring }

    func isClosed(_ port: UInt16) throws -> Bool { try !unrecorded(port).isEmpty }

    func isRecorded(_ port: UInt16) throws -> Bool {
        try records.contains { $0.port == port } && firewalld.get() != nil
    }

    func record(_ port: UInt16) throws {
        let lines = try (records + unrecorded(port)).map { "\($0.port)\($0.zone.map { " \($0)" } ?? "")\n" }
        try SmallFile.replace(NodePaths.openedPorts, with: Array(lines.joined().utf8), isDurable: true)
    }

    func apply(_ change: NodeOperation.PortChange) throws {
        for record in records where record.port == change.port {
            try Tool.run("firewall-cmd", change.options(zone: record.zone))
        }
    }

    private func unrecorded(_ port: UInt16) throws -> [Record] {
        let closed = try zones.get().filter { !$0.passes(.init(port, .udp)) }.map(\.name)
        let known = records
        return Set(closed).sorted().map { Record(port: port, zone: $0) }.filter { !known.contains($0) }
    }

    private var records: [Record] {
        (NodeFiles.text(of: NodePaths.openedPorts) ?? "").split(separator: "\n").compactMap { line in
            let words = line.split(separator: " ").map(String.init)
            return words.first.flatMap { UInt16($0) }.map { Record(port: $0, zone: words.dropFirst().first) }
        }
    }
}
