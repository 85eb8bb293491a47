import Glibc

/// A process that runs on a host.
public struct HostProcess: Sendable, Equatable, Codable {
    /// The process ID on this machine, for kill(2). The host knows the process by another ID.
    public let pid: Int32
    /// The name that ps(1) and pgrep(1) show, at most 15 bytes.
    public let name: String
    /// The command line, including the program.
    public let arguments: [String]

    /// The program that `parent` runs, a process that was started with ``Laboratory/Host/Access/enter`` or
    /// ``Laboratory/enterSwitch``. Nil before the program's start and after its end.
    public static func started(by parent: Int32) -> HostProcess? {
        ProcessStatus.all { _ in true }.first { $0.parent == parent }?.process
    }
}

/// The fields of /proc/PID/stat that the laboratory needs.
struct ProcessStatus {
    let pid: pid_t
    let name: String
    let parent: pid_t
    let isZombie: Bool
    let isStopped: Bool

    /// Nil if the process does not exist.
    init?(of pid: pid_t) {
        // "PID (NAME) STATE PARENT ...", where NAME may contain spaces and parentheses.
        let line = Self.contents(of: "/proc/\(pid)/stat")
        guard let open = line.firstIndex(of: UInt8(ascii: "(")), let close = line.lastIndex(of: UInt8(ascii: ")"))
        else { return nil }
        let fields = String(decoding: line[(close + 1)...], as: UTF8.self).split(separator: " ")
        guard fields.count > 1, let parent = pid_t(fields[1]) else { return nil }
        self.pid = pid
        self.parent = parent
        name = String(decoding: line[(open + 1)..<close], as: UTF8.self)
        isZombie = fields[0] == "Z" || fields[0] == "X"
        isStopped = fields[0] == "T"
    }

    /// The live processes in the PID namespace that the link `namespace` refers to, by ascending ID.
    static func all(in namespace: String) -> [ProcessStatus] {
        guard let wanted = inode(of: namespace) else { return [] }
        return all { inode(of: "/proc/\($0)/ns/pid") == wanted }
    }

    /// The live processes whose ID passes a test.
    static func all(where isIncluded: (pid_t) -> Bool) -> [ProcessStatus] {
        guard let directory = opendir("/proc") else { return [] }
        defer { closedir(directory) }
        var found: [ProcessStatus] = []
        while let entry = readdir(directory) {
            let name = String(
                cString: UnsafeRawPointer(entry.pointer(to: \.d_name)!).assumingMemoryBound(to: CChar.self)
            )
            guard let pid = pid_t(name), isIncluded(pid) else { continue }
            if let status = ProcessStatus(of: pid), !status.isZombie { found.append(status) }
        }
        return found
    }

    var process: HostProcess {
        var line = Self.contents(of: "/proc/\(pid)/cmdline")
        if line.last == 0 { line.removeLast() }
        let arguments = line.isEmpty ? [] : line.split(separator: 0, omittingEmptySubsequences: false)
        return HostProcess(pid: pid, name: name, arguments: arguments.map { String(decoding: $0, as: UTF8.self) })
    }

    private static func inode(of path: String) -> ino_t? {
        var status = stat()
        return stat(path, &status) == 0 ? status.st_ino : nil
    }

    private static func contents(of path: String) -> [UInt8] {
        let file = open(path, O_RDONLY | O_CLOEXEC)
        guard file >= 0 else { return [] }
        defer { close(file) }
        var contents: [UInt8] = []
        var buffer = [UInt8](repeating: 0, count: 4096)
        while case let count = read(file, &buffer, buffer.count), count > 0 { contents += buffer[..<count] }
        return contents
    }
}
