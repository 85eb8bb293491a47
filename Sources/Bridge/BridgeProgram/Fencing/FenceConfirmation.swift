import BridgeStatusAPI
import CLinuxNet
import EngineKit
import Glibc
import LinuxRuntime
import Reporting
import StatusAPI
import Synchronization

/// Carries the administrator's word that a node is off to the bridge, over a Unix socket of mode 0600. The status
/// socket stays read-only.
package enum FenceConfirmation {
    package struct Failure: Error, CustomStringConvertible {
        package let description: String
    }

    private struct Request: Codable {
        var node: UInt32
        /// On the monotonic clock, in nanoseconds. A bridge that hung must not apply the request to a later failure.
        var expires: Int64
    }

    private static let timeout = Interval.seconds(10)
    private static let pollMicroseconds: UInt32 = 100_000
    private static let requestLimit = 256

    private static func path(beside adminSocket: String) -> String { "\(adminSocket).confirm" }

    /// Confirms the node `name`, and returns its state once the bridge reports it as fenced.
    package static func send(_ name: String, adminSocket: String) throws -> String {
        var node = try failedNode(name, adminSocket)
        let deadline = MonotonicClock.now() + timeout
        let path = path(beside: adminSocket)
        let socket = try SystemCallError.check(linuxnet_unix_connect(path), "connect to \(path)")
        defer { close(socket) }
        let request = Array(try JSON.line(Request(node: node.id, expires: deadline.nanoseconds)).utf8)
        guard Glibc.send(socket, request, request.count, Int32(MSG_NOSIGNAL)) == request.count else {
            throw SystemCallError("write to \(path)", code: errno)
        }
        while !node.isFenced {
            guard MonotonicClock.now() < deadline else {
                throw Failure(description: "the bridge did not respond within \(timeout): check `ringbridge status`")
            }
            usleep(pollMicroseconds)
            node = try failedNode(name, adminSocket)
        }
        return node.summary.visible
    }

    private static func failedNode(_ name: String, _ adminSocket: String) throws -> FencingStatus.Node {
        guard let status = try? StatusCoding.decode(StatusEndpoint.ask(adminSocket)) else {
            throw Failure(description: "no bridge answers at \(adminSocket): start it, and run this as its user")
        }
        if let node = status.fencing?.nodes.first(where: { $0.name == name }) { return node }
        let names = status.nodes.map(\.name)
        let problem =
            names.contains(name)
            ? "\(name) is not waiting to be fenced: check `ringbridge status`"
            : "there is no node \(name): name one of \(Phrase.list(names))"
        throw Failure(description: problem.visible)
    }

    /// The bridge's end, which listens for the lifetime of the process.
    final class Listener: Sendable {
        private let path: String
        private let socket: FileDescriptor
        private let requests = Mutex<[UInt32: Instant]>([:])

        init(adminSocket: String) throws(SystemCallError) {
            path = FenceConfirmation.path(beside: adminSocket)
            socket = try UnixListener.open(path, of: "bridge")
            try BackgroundThread.start { [self] in
                while true { receive() }
            }
        }

        func removeSocket() { unlink(path) }

        /// The nodes that were confirmed since the last call.
        func take(at now: Instant) -> [UInt32] {
            requests.withLock { requests in
                defer { requests.removeAll() }
                return requests.filter { now <= $0.value }.keys.sorted()
            }
        }

        private func receive() {
            let client = accept(socket.number, nil, nil)
            guard client >= 0 else {
                usleep(pollMicroseconds)
                return
            }
            defer { close(client) }
            // A client that sends nothing must not keep the next one waiting.
            var limit = timeval(tv_sec: 2, tv_usec: 0)
            setsockopt(client, SOL_SOCKET, SO_RCVTIMEO, &limit, socklen_t(MemoryLayout<timeval>.size))
            var buffer = [UInt8](repeating: 0, count: requestLimit)
            let count = read(client, &buffer, requestLimit)
            guard count > 0, let request = try? JSON.read(Request.self, from: buffer[..<count]) else { return }
            requests.withLock { $0[request.node] = Instant(nanoseconds: request.expires) }
        }
    }
}
