import CmanTools
import EngineKit
import Glibc
import LinuxRuntime
import Reporting

/// What the checks of the resources ask of this node. Tests answer in its place.
struct NodeSystem {
    final class Failures {
        fileprivate var commands: [String] = []
    }

    enum Account {
        case uid(UInt32)
        case absent
        /// That is among the `failures`.
        case unknown
    }

    private static let timeout = Interval.seconds(60)

    let failures = Failures()

    /// Nil if the program is missing, or has given no answer. The output has its errors if the second argument says so.
    var run: ([String], _ withErrors: Bool) -> (status: Int32, output: String)? = { words, withErrors in
        let deadline = QueryDeadline.after(timeout)
        // ClusterTool looks only in PATH.
        let words = words[0].hasPrefix("/") && FilePaths.isExecutable(words[0]) ? ["env"] + words : words
        let answer = try? ClusterTool.run(words[0], Array(words.dropFirst()), withErrors: withErrors, until: deadline)
        return answer.map { ($0.status, $0.output) }
    }
    var text: (_ path: String) -> String? = NodeFiles.text
    var link: (_ path: String) -> String? = { path in
        var buffer = [UInt8](repeating: 0, count: Int(PATH_MAX))
        let count = buffer.withUnsafeMutableBytes {
            readlink(path, $0.assumingMemoryBound(to: CChar.self).baseAddress!, $0.count)
        }
        return count > 0 ? String(decoding: buffer[..<count], as: UTF8.self) : nil
    }
    /// The paths that match a shell pattern.
    var paths: (_ pattern: String) -> [String] = { pattern in
        var list = glob_t()
        defer { globfree(&list) }
        guard glob(pattern, 0, nil, &list) == 0 else { return [] }
        return (0..<Int(list.gl_pathc)).compactMap { list.gl_pathv[$0].map { String(cString: $0) } }
    }

    var enforcesSELinux: Bool { text("/sys/fs/selinux/enforce")?.hasPrefix("1") == true }

    /// The output of a command that succeeds.
    func output(_ words: String...) -> String? { run(words, false).flatMap { $0.status == 0 ? $0.output : nil } }

    /// The same for a command without which something goes unchecked. Its failure is noted, and so is a success without
    /// any output.
    func answer(_ words: [String], accepting statuses: Set<Int32> = [0]) -> String? {
        let result = run(words, false)
        if let result, statuses.contains(result.status), result.status != 0 || !result.output.isEmpty {
            return result.output
        }
        noteFailure(of: words, status: result?.status)
        return nil
    }

    /// `status` is nil if the command has not ended.
    func noteFailure(of words: [String], status: Int32?) {
        if status == nil, !FilePaths.isExecutable(words[0]), ClusterTool.path(of: words[0]) == nil {
            return failures.commands.append(MissingProgram.cause(words[0]))
        }
        let fault = status.flatMap { $0 == 0 ? nil : "exits with \($0)" } ?? "gives no answer"
        let hidesDisks = words[0] == "lvm" && !paths("/etc/lvm/devices/system.devices").isEmpty
        let hint = hidesDisks ? " (LVM sees only the disks that `lvmdevices --adddev DISK` has added)" : ""
        failures.commands.append("`\(Shell.line(words))` \(fault)\(hint)")
    }

    /// The failures that `answer` has noted since the last call; nil if there are none.
    func takeFailures() -> [String]? {
        defer { failures.commands = [] }
        return failures.commands.isEmpty ? nil : failures.commands
    }

    /// getent also knows the users of a directory service, which a static program cannot ask.
    func account(of user: String) -> Account {
        let unknownUser: Int32 = 2
        let command = ["getent", "passwd", "--", user]
        let result = run(command, false)
        if result?.status == unknownUser { return .absent }
        let entry = result?.output.split(separator: "\n").last?.split(separator: ":", omittingEmptySubsequences: false)
        if result?.status == 0, let uid = entry?.dropFirst(2).first.flatMap({ UInt32($0) }) { return .uid(uid) }
        noteFailure(of: command, status: result?.status)
        return .unknown
    }

    /// `path` with its links resolved, as far as they exist.
    func resolving(_ path: String) -> String {
        var linksLeft = 40
        var done: [Substring] = []
        var pending = Array(path.split(separator: "/").reversed())
        while let name = pending.popLast() {
            if name == ".." { _ = done.popLast() }
            guard name != ".", name != ".." else { continue }
            guard linksLeft > 0, let target = link("/" + (done + [name]).joined(separator: "/")) else {
                done.append(name)
                continue
            }
            linksLeft -= 1
            if target.hasPrefix("/") { done = [] }
            pending += target.split(separator: "/").reversed()
        }
        return "/" + done.joined(separator: "/")
    }
}
