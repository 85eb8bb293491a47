import EngineKit
import Glibc
import LinuxRuntime
import Reporting
import UpgradeAgent
import UpgradeEngine

/// The connection to one node, through the system's `ssh` with the user's own configuration. It stays open between requests.
///
/// The remote commands are fixed texts. Whatever comes from a file or a node travels as JSON on standard input.
final class SSHSession: @unchecked Sendable {
    struct Settings: Sendable {
        /// What `ringbridge --version` must print on the node.
        var version: String
        var configuration: String?
        /// The executable for a node that lacks that version; nil for this one.
        var program: String?
    }

    /// The node lacks the program, and has this architecture.
    private struct Missing: Error {
        var architecture: String
    }

    private static let missingMarker = "ringbridge-missing "

    private let destination: String
    private let settings: Settings
    /// One thread at a time uses these.
    private var process: ChildProcess?
    private var errors: UnsafeMutablePointer<FILE>?
    private var pending: [UInt8] = []

    init(to destination: String, _ settings: Settings) { (self.destination, self.settings) = (destination, settings) }

    deinit { disconnect() }

    /// Whether `text` is a user and host, and can be nothing else to ssh or to a ProxyCommand.
    static func isDestination(_ text: String) -> Bool {
        !text.isEmpty && !text.hasPrefix("-") && !text.contains("@-")
            && text.unicodeScalars.allSatisfy {
                $0.isASCII && ($0.properties.isAlphabetic || "0123456789._-@:[]/+%".unicodeScalars.contains($0))
            }
    }

    /// Sends `line` and returns the reply. A request that changes something is sent at most once.
    func ask(_ line: [UInt8], isRepeatable: Bool, timeout: Interval) -> AgentReply {
        if process?.exitStatus() != nil { disconnect() }
        let wasConnected = process != nil
        do {
            do {
                return try exchange(line, timeout: timeout)
            } catch let missing as Missing {
                try upload(for: missing.architecture)
                return try exchange(line, timeout: timeout)
            }
        } catch {
            disconnect()
            if wasConnected, isRepeatable { return ask(line, isRepeatable: false, timeout: timeout) }
            return AgentReply(failure: error as? Obstacle ?? Obstacle(.stepFailed, "the program cannot be run there: \(error)"))
        }
    }

    /// The agent ends when its input does, and completes its step first.
    func disconnect() {
        process?.closeInput()
        process?.send(signal: SIGTERM)
        (process, pending) = (nil, [])
        if let errors { fclose(errors) }
        errors = nil
    }

    private func exchange(_ line: [UInt8], timeout: Interval) throws -> AgentReply {
        if process == nil {
            let candidates = "\(AgentProtocol.programDirectory)/ringbridge \"$(command -v ringbridge)\""
            try connect(
                "for p in \(candidates); do [ \"$(\"$p\" --version 2>/dev/null </dev/null)\" = \(Self.quoted(settings.version)) ] "
                    + "&& exec \"$p\" upgrade step \"$p\"; done; echo; echo \(Self.missingMarker)$(uname -m)"
            )
        }
        // If ssh has gone, its last words tell why.
        if let input = process?.input { _ = SmallFile.write(line, to: input.descriptor.number) }
        let deadline = MonotonicClock.now() + timeout
        while let answer = try readLine(until: deadline) {
            if answer.starts(with: AgentProtocol.marker.utf8) {
                return try JSON.read(AgentReply.self, from: answer.dropFirst(AgentProtocol.marker.utf8.count))
            }
            guard answer.starts(with: Self.missingMarker.utf8) else { continue }
            throw Missing(architecture: String(decoding: answer.dropFirst(Self.missingMarker.utf8.count), as: UTF8.self))
        }
        throw failure()
    }

    /// Copies the program, which replaces an earlier copy only once it is whole and runs.
    private func upload(for architecture: String) throws {
        guard settings.program != nil || architecture == ThisHost.architecture else {
            let remedy = "install this release's package there, or pass its executable for that architecture with --program"
            throw Obstacle(.stepFailed, "is a \(architecture) machine, and this one is \(ThisHost.architecture): \(remedy)")
        }
        let (path, directory) = (settings.program ?? ThisProcess.executable, AgentProtocol.programDirectory)
        let file = open(path, O_RDONLY | O_CLOEXEC)
        guard file >= 0 else { throw SystemCallError("read \(path)", code: errno) }
        defer { close(file) }
        disconnect()
        try connect(
            "umask 022; d=\(directory); f=$d/new.$$; mkdir -p $d && cat >$f && [ $(wc -c <$f) -eq \(lseek(file, 0, SEEK_END)) ] && chmod 755 $f "
                + "&& [ \"$($f --version)\" = \(Self.quoted(settings.version)) ] && mv -f $f $d/ringbridge && sync $d/ringbridge $d && echo copied "
                + "|| { rm -f $f; rmdir $d ${d%/*} 2>/dev/null; echo refused; }"
        )
        var (buffer, offset) = ([UInt8](repeating: 0, count: 1 << 18), 0)
        while let input = process?.input, case let count = pread(file, &buffer, buffer.count, offset), count > 0 {
            guard SmallFile.write(buffer[..<count], to: input.descriptor.number) else { break }
            offset += count
        }
        process?.closeInput()
        let deadline = MonotonicClock.now() + .seconds(300)
        while let answer = try readLine(until: deadline) {
            if answer.elementsEqual("copied".utf8) { return disconnect() }
            guard answer.elementsEqual("refused".utf8) else { continue }
            let remedy = "use the static executable of `make package`, and make sure that \(directory) can be written and run from"
            throw Obstacle(.stepFailed, "the program cannot be installed there (\(lastWords)): \(remedy)")
        }
        throw failure()
    }

    private func connect(_ script: String) throws {
        guard let ssh = ClusterTool.path(of: "ssh") else { throw Obstacle(.stepFailed, "ssh is not installed on this host: install it") }
        guard Self.isDestination(destination) else {
            throw Obstacle(.stepFailed, "`\(destination)` is not a valid ssh destination: pass one with --ssh-node")
        }
        guard let file = tmpfile() else { throw SystemCallError("create a temporary file", code: errno) }
        errors = file
        _ = fcntl(fileno(file), F_SETFD, FD_CLOEXEC)
        let asRoot = "[ $(id -u) = 0 ] || exec sudo -n sh -c \"$0\"; eval \"$0\""
        let options = ["BatchMode=yes", "ConnectTimeout=10", "ServerAliveInterval=5", "ServerAliveCountMax=4"].flatMap { ["-o", $0] }
        let arguments = (settings.configuration.map { ["-F", $0] } ?? []) + options + ["-T", "-x", "-a", "--", destination]
        let command = "sh -c \(Self.quoted(asRoot)) \(Self.quoted(script))"
        process = try ChildProcess(ssh, arguments + [command], input: .pipe, output: .pipe, error: .file("/proc/self/fd/\(fileno(file))"))
    }

    /// Nil when the output has ended.
    private func readLine(until deadline: Instant) throws -> [UInt8]? {
        var (searched, buffer) = (0, [UInt8](repeating: 0, count: 65_536))
        while let output = process?.output {
            if let end = pending[searched...].firstIndex(of: UInt8(ascii: "\n")) {
                defer { pending.removeSubrange(...end) }
                return Array(pending[..<end])
            }
            searched = pending.count
            guard searched <= AgentProtocol.lineLimit else {
                throw Obstacle(.stepFailed, "its answer exceeds \(AgentProtocol.lineLimit) bytes")
            }
            guard MonotonicClock.now() < deadline else { throw Obstacle(.unreachable, "did not answer over ssh in time: check the node") }
            var waiting = pollfd(fd: output.descriptor.number, events: Int16(POLLIN), revents: 0)
            poll(&waiting, 1, 1000)
            let count = read(waiting.fd, &buffer, buffer.count)
            if count == 0 { return nil }
            if count > 0 { pending += buffer[..<count] }
        }
        return nil
    }

    /// The end of what ssh, sudo or the shell has complained of.
    private var lastWords: String {
        let bytes = errors.flatMap { try? SmallFile.read("/proc/self/fd/\(fileno($0))") } ?? []
        let lines = String(decoding: bytes.suffix(2000), as: UTF8.self).split(whereSeparator: \.isNewline)
        return lines.isEmpty ? "no message" : String(lines.suffix(2).joined(separator: " ").suffix(300))
    }

    private func failure() -> Obstacle {
        for _ in 0..<50 where process?.exitStatus() == nil { usleep(10_000) }
        let words = lastWords
        if words.contains("Host key verification failed") {
            let remedy = "verify it on the node's console, then update known_hosts; a reinstalled node has a new one"
            return Obstacle(.hostKey, "ssh does not trust the host key of \(destination): \(remedy)")
        }
        if words.contains("sudo:") { return Obstacle(.stepFailed, "\(words): log in as root, or allow sudo without a password") }
        return Obstacle(.unreachable, "`ssh \(destination)` has failed (\(words)): make sure that it works without a prompt")
    }

    /// `text` as one word for any shell.
    static func quoted(_ text: String) -> String { "'\(text.replacing("'", with: "'\\''"))'" }
}

/// The machine that the driver runs on.
enum ThisHost {
    static var name: String { field { $0.nodename } }
    static var architecture: String { field { $0.machine } }

    static var bootID: String {
        String(decoding: (try? SmallFile.read("/proc/sys/kernel/random/boot_id")) ?? [], as: UTF8.self).filter { !$0.isWhitespace }
    }

    private static func field<Field>(_ choose: (utsname) -> Field) -> String {
        var names = utsname()
        uname(&names)
        return withUnsafeBytes(of: choose(names)) { String(decoding: $0.prefix { $0 != 0 }, as: UTF8.self) }
    }
}
