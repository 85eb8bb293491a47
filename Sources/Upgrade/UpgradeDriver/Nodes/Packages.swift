import Reporting

package enum PackageManager: String, Codable, Sendable, CaseIterable {
    case apt, dnf, zypper

    /// From `ID` and `ID_LIKE` of os-release. An installed tool proves nothing: Debian packages all three.
    package init?(distributions: [String]) {
        let families: [String: PackageManager] = [
            "debian": .apt, "ubuntu": .apt, "rhel": .dnf, "fedora": .dnf, "centos": .dnf, "almalinux": .dnf,
            "rocky": .dnf, "ol": .dnf, "suse": .zypper, "sles": .zypper, "sles_sap": .zypper, "opensuse": .zypper,
        ]
        guard let manager = distributions.lazy.compactMap({ families[$0] }).first else { return nil }
        self = manager
    }
}

/// A package that is installed, updated or removed.
package struct PackageChange: Codable, Sendable, Equatable {
    package var name: String
    package var from: String?
    package var to: String?

    package var text: String { "\(name) \(from ?? "(new)") -> \(to ?? "(removed)")" }

    private static let clusterPrefixes = [
        "corosync", "pacemaker", "libknet", "libqb", "sbd", "dlm", "resource-agents", "fence-agents", "drbd",
        "kmod-drbd",
        "postgresql", "mariadb", "mysql", "galera", "redis", "mssql-server", "saphanasr",
    ]

    /// Whether it belongs to the cluster stack or to a database.
    var concernsCluster: Bool { Self.clusterPrefixes.contains { name.lowercased().hasPrefix($0) } }

    package static func count(_ changes: [PackageChange]) -> String {
        Phrase.count(changes.count, "package")
    }
}

/// The packages that are installed on a node.
public struct PackageInventory: Codable, Sendable, Equatable {
    /// By name. rpm keeps several versions of a kernel.
    package var versions: [String: String]
    /// The digest of the package manager's sources.
    package var sources: String

    package init(versions: [String: String], sources: String) {
        self.versions = versions
        self.sources = sources
    }

    package func changes(since before: PackageInventory) -> [PackageChange] {
        Set(versions.keys).union(before.versions.keys).sorted()
            .map { PackageChange(name: $0, from: before.versions[$0], to: versions[$0]) }
            .filter { $0.from != $0.to }
    }
}

/// A package whose version is not the same on all nodes that have it.
package struct PackageDifference: Codable, Sendable, Equatable {
    package var name: String
    /// By node.
    package var versions: [String: String]

    package var text: String {
        "\(name): " + versions.sorted { $0.key < $1.key }.map { "\($0.value) on \($0.key)" }.joined(separator: ", ")
    }
}

/// The nodes' packages before their first visit, and as last seen.
package struct PackageHistory: PlanRecord {
    package static let fileName = "packages.json"

    package var before: [String: PackageInventory] = [:]
    package var latest: [String: PackageInventory] = [:]

    package init() {}

    var differences: [PackageDifference] {
        var byName: [String: [String: String]] = [:]
        for (node, inventory) in latest {
            for (name, version) in inventory.versions { byName[name, default: [:]][node] = version }
        }
        return byName.filter { Set($0.value.values).count > 1 }.sorted { $0.key < $1.key }.map(PackageDifference.init)
    }
}
