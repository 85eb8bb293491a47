import Configuration

/// A resource that runs on several nodes at once, and so becomes a clone instead of a member of its service's group.
package enum StorageRole: Sendable {
    /// GFS or GFS2.
    case mount
    /// `<drbd>`.
    case replica
    /// The init scripts of clvmd and cmirrord, of the mounts in /etc/fstab, and of DRBD.
    case volumeScript, mountScript, replicaScript

    private static let scripts: [String: StorageRole] = [
        "clvmd": .volumeScript, "cmirrord": .volumeScript, "cmirror": .volumeScript, "gfs": .mountScript,
        "gfs2": .mountScript, "drbd": .replicaScript,
    ]

    package var needsLocks: Bool { self != .replica && self != .replicaScript }

    fileprivate init?(initScript name: String?) {
        guard let role = name.flatMap({ Self.scripts[$0] }) else { return nil }
        self = role
    }
}

extension RgmanagerResource {
    private static let initDirectories = ["/etc/init.d/", "/etc/rc.d/init.d/"]

    package var storageRole: StorageRole? {
        switch type {
        case .clusterfs: .mount
        case .fs: ["gfs", "gfs2"].contains(self["fstype"]) ? .mount : nil
        case .script: StorageRole(initScript: initScript)
        default: use.name == "drbd" ? .replica : nil
        }
    }

    /// The name of a `<script>` in /etc/init.d.
    package var initScript: String? {
        guard type == .script, let file = self["file"],
            let directory = Self.initDirectories.first(where: file.hasPrefix)
        else { return nil }
        let name = String(file.dropFirst(directory.count))
        return Identifiers.isPlain(name) ? name : nil
    }

    /// The script or application that it controls, which another service can have too.
    package var program: String? {
        guard storageRole == nil, self["device"] == nil else { return nil }
        return switch type {
        case .service, .ip, .fs, .lvm, .vm, .netfs, .nfsexport, .nfsclient, .nfsserver: nil
        case .script: "script \(initScript ?? self["file"] ?? "")"
        default: "\(use.name) \(identity ?? "in line \(use.line)")"
        }
    }

    /// The attributes that are its agent's parameters. rgmanager itself reads those with two underscores.
    var parameters: [String: String] {
        definition.attributes.filter { !$0.value.isEmpty && $0.key != "ref" && !$0.key.hasPrefix("__") }
    }

    /// The value that tells it from others of its type. Two stock agents have no `name`.
    package var identity: String? { name ?? self["SID"] ?? self["InstanceName"] ?? use.value(of: "ref") }
}
