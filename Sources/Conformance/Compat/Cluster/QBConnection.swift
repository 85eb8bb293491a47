import CCompat
import Glibc

/// A connection to one of corosync's services. It speaks libqb's IPC itself, so a build needs neither headers nor a
/// compiler, and the static program none of corosync's libraries.
final class QBConnection {
    /// The result in a `qb_ipc_response_header`.
    struct Response {
        var error: UInt32

        /// `CS_OK`.
        var isSuccess: Bool { error == 1 }
        /// `CS_ERR_TRY_AGAIN`.
        var asksToRetry: Bool { error == 6 }
    }

    private static let requestHeaderLength = 16

    private let socket: Int32
    private let requests: QBRing
    private let responses: QBRing
    private let events: QBRing

    /// Connects to the daemon of the host whose init process is `host`. Nil if the daemon does not accept clients yet.
    init?(service: String, host: Int32) throws(RunFailure) {
        let socket = compat_socket("/proc/\(host)/ns/net", AF_UNIX, Int32(SOCK_STREAM.rawValue))
        guard socket >= 0 else {
            throw RunFailure(.laboratory, "cannot create a socket on the host: \(String(cString: strerror(errno)))")
        }
        guard let names = Self.handshake(on: socket, service: service) else {
            close(socket)
            return nil
        }
        var rings: [QBRing] = []
        do {
            for name in names { rings.append(try QBRing(name, root: "/proc/\(host)/root")) }
        } catch {
            close(socket)
            throw error
        }
        self.socket = socket
        requests = rings[0]
        responses = rings[1]
        events = rings[2]
    }

    deinit { close(socket) }

    /// The names of the request, response and event rings (`qb_ipcc_us_setup_connect` in libqb's `lib/ipc_setup.c`).
    private static func handshake(on socket: Int32, service: String) -> [String]? {
        var timeout = timeval(tv_sec: 10, tv_usec: 0)
        for option in [SO_RCVTIMEO, SO_SNDTIMEO] {
            setsockopt(socket, SOL_SOCKET, option, &timeout, socklen_t(MemoryLayout<timeval>.size))
        }
        var on: Int32 = 1
        setsockopt(socket, SOL_SOCKET, SO_PASSCRED, &on, 4)
        let name = [0] + Array(service.utf8)
        var address = sockaddr_un()
        address.sun_family = sa_family_t(AF_UNIX)
        withUnsafeMutableBytes(of: &address.sun_path) { $0.copyBytes(from: name) }
        // Releases of libqb differ in whether the abstract name is padded.
        let lengths = [MemoryLayout<sockaddr_un>.size, MemoryLayout<sa_family_t>.size + name.count]
        let isConnected = lengths.contains { length in
            withUnsafePointer(to: address) {
                $0.withMemoryRebound(to: sockaddr.self, capacity: 1) { connect(socket, $0, socklen_t(length)) == 0 }
            }
        }
        let request = [UInt8](aligned: [.max, 24, 1 << 20])
        var response = [UInt8](repeating: 0, count: 40 + 3 * 4096)
        guard isConnected, Glibc.send(socket, request, request.count, Int32(MSG_NOSIGNAL)) == request.count,
            recv(socket, &response, response.count, Int32(MSG_WAITALL)) == response.count,
            response.word(at: 16) == 0
        else { return nil }
        return (0..<3).map {
            String(decoding: response[(40 + $0 * 4096)...].prefix(4096).prefix { $0 != 0 }, as: UTF8.self)
        }
    }

    /// Passes a request to the daemon. False if the daemon cannot accept it yet.
    func send(id: UInt32, body: [UInt8]) -> Bool {
        let header = [UInt8](aligned: [id, UInt32(Self.requestHeaderLength + body.count)])
        guard !requests.isThrottled, isWritable, requests.write(header + body) else { return false }
        // One byte on the socket announces each request and each event.
        _ = Glibc.send(socket, "r", 1, Int32(MSG_NOSIGNAL))
        return true
    }

    func nextResponse() throws(RunFailure) -> Response? {
        try responses.read().map { Response(error: $0.word(at: 16)) }
    }

    func nextEvent() throws(RunFailure) -> [UInt8]? {
        withUnsafeTemporaryAllocation(byteCount: 4096, alignment: 1) { buffer in
            while recv(socket, buffer.baseAddress, buffer.count, Int32(MSG_DONTWAIT)) > 0 {}
        }
        return try events.read()
    }

    private var isWritable: Bool {
        var state = pollfd(fd: socket, events: Int16(POLLOUT), revents: 0)
        return poll(&state, 1, 0) == 1 && state.revents == Int16(POLLOUT)
    }
}
