import Reporting
import UpgradeModel

/// Settings that a reinstallation loses, and that neither corosync nor Pacemaker would miss before it does harm.
package struct HostSetup: Codable, Sendable, Equatable {
    /// The NSS database of corosync-qdevice.
    package enum Certificates: String, Codable, Sendable {
        case readable, unreadable
        /// Readable, but only as cert8.db, which newer systems cannot open.
        case oldFormat = "old-format"
    }

    package static let dlmConfiguration = "/etc/dlm/dlm.conf"
    package static let certificateDirectory = "/etc/corosync/qdevice/net/nssdb"

    /// The zones of firewalld that the ring's interfaces are in, once for each other node; nil if it does not run.
    package var zones: [FirewallZone]?
    /// Ports and services that are open now, but not in the permanent configuration.
    package var unsaved: [String] = []
    /// Nil if there is no database.
    package var certificates: Certificates?
    /// The watchdog device that sbd would open; nil if it does not exist.
    package var watchdog: String?
    /// The lines of dlm.conf, without comments and spaces; nil in a plan of release 0.3.0.
    package var dlmOptions: [String]?

    package init() {}

    /// The necessary traffic that the firewall blocks. `before` is nil in a plan of version 0.1.0, and after
    /// cman.
    func faults(comparedTo before: HostSetup?, usesDLM: Bool, openedByDriver: [UInt16], udpPorts: [UInt16] = [])
        -> [String]
    {
        var faults: [String] = []
        let zones = zones ?? []
        for (index, zone) in zones.enumerated() where !zone.acceptsAll {
            // A fault that concerns all nodes alike is reported once.
            let isUniform = zones.allSatisfy { $0.name != zone.name || !$0.acceptsAll && $0.openings == zone.openings }
            let source = zone.peer.flatMap { isUniform ? nil : " from \($0)" } ?? ""
            var missing: [FirewallZone.Opening] = []
            if let before {
                // A plan of version 0.2.0 has only one zone for each ring.
                let earlier = before.zones.flatMap { $0.dropFirst(index * $0.count / zones.count).first }
                guard let earlier, !earlier.acceptsAll else {
                    faults.append(
                        "firewalld now filters the ring\(source) (zone \(zone.name)), and did not at `plan`: "
                            + "open what the cluster and its services need, or stop it"
                    )
                    continue
                }
                let exempt = openedByDriver.map { FirewallZone.Ports($0, .udp) }
                missing = earlier.openings.filter { !zone.has($0) && !$0.ports.allSatisfy(exempt.contains) }
            }
            if usesDLM, !zone.passes(.dlm), !missing.contains(where: { $0.ports.contains(.dlm) }) {
                missing.append(FirewallZone.Opening(service: FirewallZone.clusterService, ports: [.dlm]))
            }
            let closed = udpPorts.map { FirewallZone.Ports($0, .udp) }.filter { !zone.passes($0) }
            missing += closed.map { FirewallZone.Opening(ports: [$0]) }
            guard !missing.isEmpty else { continue }
            let command = Shell.line(
                ["firewall-cmd", "--permanent", "--zone=\(zone.name)"] + missing.flatMap(\.options)
            )
            let names = Phrase.commaList(missing.map(\.text))
            faults.append(
                "firewalld's zone \(zone.name) blocks \(names)\(source): "
                    + "run `\(command)` and `firewall-cmd --reload`"
            )
        }
        return Set(faults).sorted()
    }

    func certificateFaults(comparedTo before: HostSetup?) -> [String] {
        guard let earlier = before?.certificates, earlier != .unreadable else { return [] }
        let subject = "the quorum device's certificates in \(Self.certificateDirectory)"
        switch certificates {
        case nil: return ["\(subject) are missing: restore that directory"]
        case .unreadable where earlier == .oldFormat: return ["\(subject) cannot be read: \(Self.conversion)"]
        case .unreadable: return ["\(subject) cannot be read: restore that directory"]
        case .readable, .oldFormat: return []
        }
    }

    /// Without its watchdog, sbd keeps Pacemaker from starting. A DLM with other options cannot join its peers.
    func lostSettings(comparedTo before: HostSetup?) -> [String] {
        var faults: [String] = []
        if let device = before?.watchdog, watchdog == nil {
            faults.append("sbd had the watchdog \(device), and has none now: load its kernel module, also at boot")
        }
        if let earlier = before?.dlmOptions, let dlmOptions, earlier != dlmOptions {
            let changed = Phrase.shortList(Set(earlier).symmetricDifference(dlmOptions).sorted())
            faults.append("\(Self.dlmConfiguration) differs from what it was at `plan` (\(changed)): restore it")
        }
        return faults
    }

    package static let conversion =
        "on the old system, run `certutil -K -X -d sql:\(certificateDirectory) -f "
        + "\(certificateDirectory)/pwdfile.txt`, "
        + "which converts them to cert9.db, and save that directory for the new one"
}
