/// Where a service keeps its data, according to its configuration.
package struct ServiceStorage: Codable, Sendable, Equatable {
    package struct Volume: Codable, Sendable, Equatable {
        package var group: String
        /// Nil if the service has the whole group.
        package var name: String?

        package init(group: String, name: String?) {
            self.group = group
            self.name = name
        }

        package var path: String { [group, name].compactMap(\.self).joined(separator: "/") }

        /// The device mapper joins the names of group, volume and layer with a hyphen, and doubles their own.
        package func isMapped(as mapping: String) -> Bool {
            let parts = mapping.replacing("--", with: "/").split(separator: "-").map {
                String($0).replacing("/", with: "-")
            }
            return parts.count > 1 && parts[0] == group && parts[1] == name ?? parts[1]
        }
    }

    package var volumes: [Volume] = []
    package var mounts: [String] = []
    /// The data directories on them, and the configuration files anywhere, that the agents' parameters name.
    package var directories: [String] = []
    package var files: [String] = []

    package init() {}

    package var isEmpty: Bool { volumes.isEmpty && mounts.isEmpty }

    /// For the node that runs the service. `ServiceFacts` reads the answers.
    package var queries: [ShellCommand] {
        let listings = volumes.map { volume in
            let fields = "vg_uuid,\(volume.name == nil ? "vg" : "lv")_tags"
            return ShellCommand(.serviceFacts, ["describe_volume", volume.path, fields], text: "lvs \(volume.path)")
        }
        let settings = files.map { ShellCommand(.serviceFacts, ["list_settings", $0], text: "read \($0)") }
        return listings + mounts.flatMap(queries(about:)) + settings
    }

    private func queries(about mount: String) -> [ShellCommand] {
        let named = directories.filter { ServiceFacts.isPath($0, below: mount) }
        return [
            ShellCommand(.serviceFacts, ["describe_mount", mount], text: "blkid"),
            ShellCommand(.serviceFacts, ["list_private_directories", mount], text: "find \(mount)"),
            ShellCommand(.serviceFacts, ["list_databases", mount] + named, text: "find \(mount)"),
        ]
    }
}
