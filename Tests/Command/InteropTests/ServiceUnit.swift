import Foundation

/// A unit from packaging/systemd, whose restrictions are applied here as far as possible without systemd: a file system
/// that is read-only except for the program's own directory, the unit's capabilities, and no new privileges.
struct ServiceUnit {
    static let bridge = ServiceUnit(file: "ringbridge-bridge@.service")
    static let gateway = ServiceUnit(file: "ringbridge-gateway@.service")
    static let relay = ServiceUnit(file: "ringbridge-relay.service")
    static let guardian = ServiceUnit(file: "ringbridge-guard.service")
    static let recorder = ServiceUnit(file: "ringbridge-recorder.service")

    private let capabilities: [String]

    private init(file: String) {
        let folder = URL(fileURLWithPath: #filePath).deletingLastPathComponent().deletingLastPathComponent()
            .deletingLastPathComponent().deletingLastPathComponent()
        let text = (try? String(contentsOf: folder.appending(path: "packaging/systemd/\(file)"), encoding: .utf8)) ?? ""
        let key = "CapabilityBoundingSet="
        capabilities = text.split(separator: "\n").filter { $0.hasPrefix(key) }.flatMap {
            $0.dropFirst(key.count).split(separator: " ")
        }
        .map { $0.dropFirst("CAP_".count).lowercased() }
    }

    /// The command prefix for a program that may write under `folder`.
    func command(writing folder: String) -> [String] {
        // Like ProtectSystem=strict: every mount except the kernel's API file systems.
        let script = """
            folder=$(realpath "$1")
            mount --rbind "$folder" "$folder"
            while read -r _ _ _ _ place _; do
                case "$place" in /dev | /dev/* | /proc | /proc/* | /sys | /sys/* | "$folder" | "$folder"/*) ;;
                *) mount -o remount,bind,ro "$place" 2> /dev/null || true ;; esac
            done < /proc/self/mountinfo
            set="$2"; shift 2
            exec setpriv --no-new-privs --inh-caps=-all --bounding-set="$set" "$@"
            """
        let set = (["-all"] + capabilities.map { "+\($0)" }).joined(separator: ",")
        return ["unshare", "--mount", "--propagation", "private", "bash", "-euc", script, "confined", folder, set]
    }
}
