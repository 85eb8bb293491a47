import Configuration
import Glibc
import Reporting

/// Proxmox VE cannot be upgraded with the relay. Its pmxcfs overwrites each node's corosync.conf with
/// /etc/pve/corosync.conf unless the local file has a higher `config_version`, and old and upgraded nodes must have the
/// same one.
package enum Proxmox {
    private static let consequence = "pmxcfs would overwrite the new corosync.conf with the old one"
    private static let remedy = "Proxmox VE is not supported: follow its own upgrade guide"

    /// The refusal if this host runs Proxmox VE, or if `path` leads into a copy of its /etc/pve. `root` is the host's
    /// root directory.
    package static func refusal(of path: String, root: String = "") -> ConfigurationError? {
        let place = ConfigurationPlace(file: path)
        if access("\(root)/etc/pve/.", F_OK) == 0 {
            return ConfigurationError(
                place,
                "this host runs Proxmox VE (it has /etc/pve), where \(consequence)",
                remedy: remedy
            )
        }
        guard let resolved = realpath(path, nil) else { return nil }
        defer { free(resolved) }
        guard String(cString: resolved).contains("/etc/pve/") else { return nil }
        return ConfigurationError(
            place,
            "belongs to Proxmox VE (it is in /etc/pve), where \(consequence)",
            remedy: remedy
        )
    }

    /// A note if the file is laid out as Proxmox VE writes it, sorted by name. That alone proves nothing.
    static func suspicion(of conf: CorosyncConf) -> Finding? {
        guard conf.root.sections.map(\.name) == ["logging", "nodelist", "quorum", "totem"],
            conf["totem.config_version"] != nil,
            !conf.nodeSections.isEmpty, conf.nodeSections.allSatisfy({ $0.value("quorum_votes") != nil })
        else { return nil }
        return .note(conf.file, "the file looks like one from Proxmox VE, where \(consequence)", remedy: remedy)
    }
}
