/// Something that the release which wrote a plan did not measure, and that cannot be measured afterwards.
package enum MissingSafeguard: String, Codable, Sendable {
    case redundancy, ports, storage, records, votes, drbd, collation
    case hookNames = "hook-names"
    case hostSettings = "host-settings"
    case neededPackages = "needed-packages"
    case lockTables = "lock-tables"

    package var sentence: String { "This plan is from an earlier release, so \(consequence)." }

    private var consequence: String {
        switch self {
        case .hookNames: "a hook that goes missing is noticed only if it was the last one"
        case .redundancy: "the replicas are not compared with those at `plan`"
        case .hostSettings: "the firewall, the watchdog and the certificates are not compared with those at `plan`"
        case .drbd: "DRBD is checked only where Pacemaker manages it"
        case .neededPackages: "the removal of a package that a resource needs is not predicted"
        case .ports: "the services' ports are not checked"
        case .storage: "no kernel is asked about the services' disks. To gain that, roll back and plan again"
        case .records: "the services' local files and accounts are not copied. To gain that, roll back and plan again"
        case .lockTables: "no lock table protects GFS2. To gain that, roll back and plan again"
        case .collation:
            "PostgreSQL's sort order is not compared. Plan again, or keep its clients out from its move to a new glibc "
                + "until you have run REINDEX"
        case .votes: "the votes are not shifted, and services can stop if the bridge fails"
        }
    }
}

extension UpgradePlan {
    /// Whether the driver keeps `SystemRecords`.
    package var hasRecords: Bool { cman != nil && !missingSafeguards.contains(.records) }
}

extension Driver {
    /// Nil if there are none, or they no longer matter.
    var missingSafeguards: [MissingSafeguard]? {
        progress.hasEnded || plan.missingSafeguards.isEmpty ? nil : plan.missingSafeguards
    }
}
