import Reporting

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

    /// How many directories of each depth are searched on a file system.
    private static let searchLimit = 500
    /// How the lines begin that are read from a configuration file. Any other might have a password.
    private static let settings = [
        "listen", "include", "serverroot", "documentroot", "lc_", "shared_preload_libraries", "unix_socket_dir",
    ]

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
            return ShellCommand(Shell.line(["lvs", "--noheadings", "--separator", ";", "-o", fields, volume.path]))
        }
        let pattern = Shell.quoted("^[[:space:]]*(\(Self.settings.joined(separator: "|")))")
        let settings = files.map { ShellCommand("grep -iE \(pattern) \(Shell.quoted($0)) || [ $? = 1 ]") }
        return listings + mounts.flatMap { [Self.identity(of: $0), Self.owners(on: $0), databases(on: $0)] } + settings
    }

    /// blkid's cache may be stale.
    private static func identity(of mount: String) -> ShellCommand {
        let script = #"""
            m=$(readlink -f \#(Shell.quoted(mount)) | sed 's/ /\\040/g')
            d=$(grep -F " $m " /proc/mounts | tail -n 1 | cut -d ' ' -f 1); echo "$d"
            case $d in '') exit 1 ;; /dev/*) blkid -c /dev/null "$d" || true ;; esac
            """#
        return ShellCommand(script, text: "blkid")
    }

    /// The directories that only their owner can read.
    private static func owners(on mount: String) -> ShellCommand {
        let test = #"-type d ! -perm -005 ! -uid 0 -prune -printf '%U %u %p\n'"#
        return ShellCommand("find \(top(of: mount)) -maxdepth 2 -xdev \(test) | head -n \(searchLimit)", text: "find")
    }

    private func databases(on mount: String) -> ShellCommand {
        let searches = ["-maxdepth 1", "-mindepth 2 -maxdepth 2"].map {
            "find \(Self.top(of: mount)) \($0) -xdev -type d | head -n \(Self.searchLimit)"
        }
        let named = directories.filter { ServiceFacts.isPath($0, below: mount) }.map { "echo \(Shell.quoted($0))" }
        let script = """
            { \((named + searches).joined(separator: "; ")); } | while read -r d; do
                if [ -f "$d/global/pg_control" ]; then kind=postgresql; file=PG_VERSION
                elif [ -f "$d/mysql/user.frm" -o -f "$d/mysql.ibd" ]; then kind=mysql; file=mysql_upgrade_info
                else continue; fi
                version=$(head -c 32 "$d/$file" | tr -cd 0-9.)
                echo "$kind ${version:--} $(stat -L -c '%u %U' "$d") $d"
            done
            """
        return ShellCommand(script, text: "find")
    }

    /// The slash follows a link.
    private static func top(of mount: String) -> String { Shell.quoted("/\(mount)/") }
}
