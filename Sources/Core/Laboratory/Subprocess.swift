import Glibc

/// A child process whose standard input, output and error are one socket. Its owner must call `finish` exactly once.
struct Subprocess {
    /// Where the laboratory looks for programs, on this machine and on its hosts.
    static let searchPath = ["/usr/local/sbin", "/usr/local/bin", "/usr/sbin", "/usr/bin", "/sbin", "/bin"]

    private let pid: pid_t
    private let socket: Int32

    /// Starts a program with a clean environment and signal mask, in a process group of its own so that Ctrl-C reaches
    /// only the caller.
    init(_ arguments: [String]) throws(LaboratoryError) {
        var ends: [Int32] = [-1, -1]
        guard socketpair(AF_UNIX, Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue), 0, &ends) == 0 else {
            throw LaboratoryError("cannot start \(arguments[0]): \(String(cString: strerror(errno)))")
        }
        defer { close(ends[1]) }

        var actions = posix_spawn_file_actions_t()
        posix_spawn_file_actions_init(&actions)
        defer { posix_spawn_file_actions_destroy(&actions) }
        for stream in [STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO] {
            posix_spawn_file_actions_adddup2(&actions, ends[1], stream)
        }
        // A host would keep open the pipe that another thread is reading to its end.
        for number in STDERR_FILENO + 1..<min(getdtablesize(), 4096) {
            posix_spawn_file_actions_addclose(&actions, number)
        }

        var attributes = posix_spawnattr_t()
        posix_spawnattr_init(&attributes)
        defer { posix_spawnattr_destroy(&attributes) }
        posix_spawnattr_setflags(&attributes, Int16(POSIX_SPAWN_SETPGROUP))

        let environment = ["PATH=" + Self.searchPath.joined(separator: ":"), "LC_ALL=C"]
        let vector = (["env", "--default-signal"] + environment + arguments).map { strdup($0) }
        defer { for argument in vector { free(argument) } }
        var pid: pid_t = 0
        let failure = posix_spawn(&pid, "/usr/bin/env", &actions, &attributes, vector + [nil], [nil])
        guard failure == 0 else {
            close(ends[0])
            throw LaboratoryError("cannot start \(arguments[0]): \(String(cString: strerror(failure)))")
        }
        self.pid = pid
        socket = ends[0]
    }

    /// Runs a program to its end. Throws, with the program's output, unless it exits with 0.
    static func run(_ arguments: [String], input: String = "") throws(LaboratoryError) {
        let process = try Subprocess(arguments)
        _ = send(process.socket, input, input.utf8.count, Int32(MSG_NOSIGNAL))
        let (succeeded, output) = process.finish()
        guard succeeded else { throw LaboratoryError("`\(arguments.joined(separator: " "))` failed: \(output)") }
    }

    /// The next line of output, or nil at its end.
    func readLine() -> String? {
        var line: [UInt8] = []
        var byte: UInt8 = 0
        while true {
            let count = read(socket, &byte, 1)
            if count < 0, errno == EINTR { continue }
            if count <= 0, line.isEmpty { return nil }
            if count <= 0 || byte == UInt8(ascii: "\n") { return String(decoding: line, as: UTF8.self) }
            line.append(byte)
        }
    }

    /// Closes the input, waits for the process to exit, and returns the output that has not been read.
    @discardableResult
    func finish() -> (succeeded: Bool, output: String) {
        shutdown(socket, Int32(SHUT_WR))
        let output = Array(AnyIterator(readLine)).joined(separator: "; ")
        close(socket)
        var status: Int32 = -1
        while waitpid(pid, &status, 0) < 0, errno == EINTR {}
        return (status == 0, output)
    }
}
