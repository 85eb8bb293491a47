import CLinuxNet
import EngineKit
import Glibc
import LinuxRuntime
import Reporting
import Synchronization

/// Carries the administrator's commands to the bridge, over a Unix socket of mode 0600. The status socket stays
/// read-only. An instance is the bridge's end, which listens for the lifetime of the process.
final class ControlSocket: Sendable {
    enum Command: Codable, Hashable {
        case confirmFenced(node: UInt32)
        /// The host of the other bridge is off.
        case confirmPeerFenced
        case handOver
        case restart
    }

    private struct Request: Codable {
        var command: Command
        /// On the monotonic clock, in nanoseconds. A bridge that hung must not apply the request to a later failure.
        var expires: Int64
    }

    private let path: String
    private let socket: FileDescriptor
    private let requests = Mutex<[Command: Instant]>([:])

    private static let retryMicroseconds: UInt32 = 100_000
    private static let requestLimit = 256

    private static func path(beside adminSocket: String) -> String { "\(adminSocket).confirm" }

    static func send(_ command: Command, expires: Instant, beside adminSocket: String) throws {
        let path = path(beside: adminSocket)
        let socket = try SystemCallError.check(linuxnet_unix_connect(path), "connect to \(path)")
        defer { close(socket) }
        let request = Array(try JSON.line(Request(command: command, expires: expires.nanoseconds)).utf8)
        guard Glibc.send(socket, request, request.count, Int32(MSG_NOSIGNAL)) == request.count else {
            throw SystemCallError("write to \(path)", code: errno)
        }
    }

    init(beside adminSocket: String) throws(SystemCallError) {
        path = Self.path(beside: adminSocket)
        socket = try UnixListener.open(path, of: "bridge")
        try BackgroundThread.start { [self] in
            while true { receive() }
        }
    }

    func remove() { unlink(path) }

    /// The commands that have arrived since the last call.
    func take(at now: Instant) -> [Command] {
        requests.withLock { requests in
            defer { requests.removeAll() }
            return requests.filter { now <= $0.value }.map(\.key)
        }
    }

    private func receive() {
        let client = accept(socket.number, nil, nil)
        guard client >= 0 else {
            usleep(Self.retryMicroseconds)
            return
        }
        defer { close(client) }
        // A client that sends nothing must not keep the next one waiting.
        var limit = timeval(tv_sec: 2, tv_usec: 0)
        setsockopt(client, SOL_SOCKET, SO_RCVTIMEO, &limit, socklen_t(MemoryLayout<timeval>.size))
        var buffer = [UInt8](repeating: 0, count: Self.requestLimit)
        let count = read(client, &buffer, Self.requestLimit)
        guard count > 0, let request = try? JSON.read(Request.self, from: buffer[..<count]) else { return }
        requests.withLock { $0[request.command] = Instant(nanoseconds: request.expires) }
    }
}
