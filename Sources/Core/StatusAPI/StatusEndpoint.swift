import CLinuxNet
import EngineKit
import Glibc
import LinuxRuntime
import Synchronization

/// Answers `ringbridge status` on a Unix socket, from a separate thread that sees only snapshots.
///
/// Each client that may connect (mode 0600) gets one JSON object, and nothing is read from it. This keeps a web server
/// out of a privileged daemon.
public final class StatusEndpoint: Sendable {
    /// The identity of the process.
    public struct Process: Sendable {
        public var id: Int32
        /// Nanoseconds since 1970.
        public var started: Int64
    }

    /// Encodes an answer. It is called on the endpoint's thread.
    public typealias Answer = @Sendable () -> [UInt8]?

    public let process: Process
    private let path: String
    private let snapshot: SnapshotBox

    private final class SnapshotBox: Sendable {
        let latest = Mutex<Answer?>(nil)
    }

    /// Listens at `path`. A stale socket is replaced. A live one is an error, whose message names its owner as
    /// `program`.
    public init(path: String, of program: String) throws(SystemCallError) {
        // Open the socket first: once all properties are set, an error runs `deinit`, which would remove the other
        // program's socket.
        let listener = try UnixListener.open(path, of: program)
        self.path = path
        process = Process(id: getpid(), started: WallClock.now())
        snapshot = SnapshotBox()
        let endpoint = ListeningEnd(listener, snapshot)
        try BackgroundThread.start { endpoint.serve() }
    }

    deinit {
        unlink(path)
    }

    /// Replaces the source of answers.
    public func publish(_ answer: @escaping Answer) {
        snapshot.latest.withLock { $0 = answer }
    }

    /// The answer of the endpoint at `path`; empty if nothing arrives within `timeout`.
    public static func ask(_ path: String, timeout: Interval = .seconds(5)) throws(SystemCallError) -> [UInt8] {
        let number = try SystemCallError.check(linuxnet_unix_connect(path), "connect to \(path)")
        defer { close(number) }
        var limit = timeval(tv_sec: Int(timeout.milliseconds / 1000), tv_usec: Int(timeout.milliseconds % 1000) * 1000)
        setsockopt(number, SOL_SOCKET, SO_RCVTIMEO, &limit, socklen_t(MemoryLayout<timeval>.size))
        var answer: [UInt8] = []
        var buffer = [UInt8](repeating: 0, count: 65_536)
        while true {
            let count = read(number, &buffer, buffer.count)
            if count > 0 { answer += buffer[..<count] } else if count == 0 || errno != EINTR { return answer }
        }
    }

    private final class ListeningEnd: Sendable {
        let listener: FileDescriptor
        let snapshot: SnapshotBox

        init(_ listener: consuming FileDescriptor, _ snapshot: SnapshotBox) {
            self.listener = listener
            self.snapshot = snapshot
        }

        /// Serves clients one at a time, for the lifetime of the process.
        func serve() {
            while true {
                let client = accept(listener.number, nil, nil)
                guard client >= 0 else {
                    // The error is probably transient, such as a lack of descriptors.
                    usleep(100_000)
                    continue
                }
                answer(client)
                close(client)
            }
        }

        private func answer(_ client: Int32) {
            guard let json = snapshot.latest.withLock({ $0 })?() else { return }
            // A client that does not read must not keep the next one waiting.
            var limit = timeval(tv_sec: 2, tv_usec: 0)
            setsockopt(client, SOL_SOCKET, SO_SNDTIMEO, &limit, socklen_t(MemoryLayout<timeval>.size))
            var rest = json[...]
            while !rest.isEmpty {
                let count = rest.withUnsafeBytes { Glibc.send(client, $0.baseAddress, $0.count, Int32(MSG_NOSIGNAL)) }
                guard count > 0 else { return }
                rest = rest.dropFirst(count)
            }
        }
    }
}
