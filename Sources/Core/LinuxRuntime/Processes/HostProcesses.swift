import Glibc

/// Finds this host's processes by name. Only this network namespace counts, because a cluster sees another namespace as
/// another host.
public enum HostProcesses {
    /// A running process.
    public struct Found: Sendable, Hashable {
        public var id: Int32
        /// The kernel's name for the process, at most 15 bytes.
        public var name: String
    }

    /// The processes whose name is in `names`, in that order. Only the first 15 bytes are compared, because the kernel
    /// keeps no more.
    public static func named(_ names: [String]) -> [Found] {
        guard let directory = opendir("/proc") else { return [] }
        defer { closedir(directory) }
        let own = namespace(of: "self")
        let places = Dictionary(
            names.enumerated().map { (String($1.prefix(15)), $0) },
            uniquingKeysWith: { first, _ in first }
        )
        var found: [(place: Int, process: Found)] = []
        while let entry = readdir(directory) {
            let text = withUnsafeBytes(of: &entry.pointee.d_name) {
                String(decoding: $0.prefix { $0 != 0 }, as: UTF8.self)
            }
            guard let id = Int32(text), let name = name(of: text), let place = places[name], namespace(of: text) == own
            else { continue }
            found.append((place, Found(id: id, name: name)))
        }
        return found.sorted { ($0.place, $0.process.id) < ($1.place, $1.process.id) }.map(\.process)
    }

    /// Whether process `id` exists, even if it is stopped or exiting.
    package static func exists(_ id: Int32) -> Bool { id > 0 && (Glibc.kill(id, 0) == 0 || errno == EPERM) }

    /// When process `id` started, in clock ticks since boot. This distinguishes it from a later process with the same
    /// id (proc(5)).
    package static func startTime(of id: Int32) -> Int64? {
        guard let bytes = try? SmallFile.read("/proc/\(id)/stat"), let end = bytes.lastIndex(of: UInt8(ascii: ")"))
        else { return nil }
        let fields = bytes[end...].split(separator: UInt8(ascii: " "))
        return fields.count > 20 ? Int64(String(decoding: fields[20], as: UTF8.self)) : nil
    }

    /// Kills process `id` if it started at `time` or, without a `time`, if it has the same name as this process.
    package static func kill(_ id: Int32, startedAt time: Int64?) -> Bool {
        guard id > 1, id != getpid(), time.map({ $0 == startTime(of: id) }) ?? (name(of: "\(id)") == name(of: "self"))
        else { return false }
        return Glibc.kill(id, SIGKILL) == 0
    }

    /// Sends SIGKILL to each process.
    public static func kill(_ processes: [Found]) {
        for process in processes { _ = Glibc.kill(process.id, SIGKILL) }
    }

    private static func name(of process: String) -> String? {
        (try? SmallFile.read("/proc/\(process)/comm")).map { String(decoding: $0.prefix { $0 != 0x0A }, as: UTF8.self) }
    }

    private static func namespace(of process: String) -> String? {
        var text = [CChar](repeating: 0, count: 128)
        let count = readlink("/proc/\(process)/ns/net", &text, text.count)
        return count > 0 ? String(decoding: text[..<count].map { UInt8(bitPattern: $0) }, as: UTF8.self) : nil
    }
}
