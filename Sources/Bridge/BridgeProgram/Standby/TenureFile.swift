import BridgeStandby
import Configuration
import Glibc
import LinuxRuntime
import Reporting

/// Keeps the term across restarts and reboots, and tells the two apart (docs/reference/formats.md).
struct TenureFile {
    private struct Content: Codable {
        var tenure: Tenure
        var boot: String
    }

    let path: String
    private let boot: String

    /// A container gets no new boot id when it is fenced, but loses the marker in its /run.
    init(besideState state: String, adminSocket: String) throws(SystemCallError) {
        path = "\(state).standby"
        let marker = "\(adminSocket).boot"
        if access(marker, F_OK) != 0 {
            try SmallFile.replace(marker, with: Array(String(UInt64.random(in: 0 ... .max)).utf8))
        }
        let kernel = try SmallFile.read("/proc/sys/kernel/random/boot_id")
        boot = String(decoding: kernel + (try SmallFile.read(marker)), as: UTF8.self)
    }

    /// Nil if there is no file. To guess at a damaged one could start a second bridge.
    func read() throws(ConfigurationError) -> (tenure: Tenure, hasRebooted: Bool)? {
        do {
            let content = try JSON.read(Content.self, from: try SmallFile.read(path))
            if content.tenure.term < Int64.max { return (content.tenure, content.boot != boot) }
        } catch {
            if (error as? SystemCallError)?.code == ENOENT { return nil }
        }
        throw ConfigurationError(
            ConfigurationPlace(file: path),
            "is unreadable or damaged, so it is unknown which bridge may be active",
            remedy: "make sure that the other bridge runs and that this host reaches it, and then remove the file"
        )
    }

    func write(_ tenure: Tenure) throws {
        let text = try JSON.line(Content(tenure: tenure, boot: boot))
        try SmallFile.replace(path, with: Array(text.utf8), isDurable: true)
    }
}
