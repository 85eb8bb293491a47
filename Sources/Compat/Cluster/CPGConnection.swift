import CCompat
import CompatCases
import Glibc

/// A CPG client that is a member of one group. It speaks libqb's IPC itself, so a build needs neither headers nor a compiler, and the static
/// program no libcpg. The messages are those of `include/corosync/ipc_cpg.h`, which are the same in corosync 2 and 3.
final class CPGConnection {
    static let group = "compat"

    private static let (joinRequest, multicastRequest): (UInt32, UInt32) = (0, 2)
    private static let (membershipEvent, deliveryEvent): (UInt32, UInt32) = (4, 5)
    private static let (success, tryAgain, agreedOrder): (UInt32, UInt32, UInt32) = (1, 6, 2)
    /// The response header and the group name precede the fields of an event.
    private static let eventFields = 24 + 136

    private let socket: Int32
    private let requests: QBRing
    private let responses: QBRing
    private let events: QBRing
    private let joining: [UInt8]
    private var unsent: ArraySlice<[UInt8]> = []

    /// Connects to the daemon of the host whose init process is `host`, and asks to join the group as the process `process`. Nil if the daemon
    /// does not accept clients yet.
    init?(host: Int32, process: UInt32) throws(RunFailure) {
        let socket = compat_socket("/proc/\(host)/ns/net", AF_UNIX, Int32(SOCK_STREAM.rawValue))
        guard socket >= 0 else { throw RunFailure(.laboratory, "cannot create a socket on the host: \(String(cString: strerror(errno)))") }
        guard let names = Self.handshake(on: socket) else {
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
        (requests, responses, events) = (rings[0], rings[1], rings[2])
        let name = Array(Self.group.utf8)
        let padded = [UInt8](aligned: [UInt32(name.count)]) + name + [UInt8](repeating: 0, count: 128 - name.count)
        joining = [UInt8](aligned: [Self.joinRequest, 168]) + padded + [UInt8](aligned: [process, 0])
        unsent = [joining]
    }

    deinit { close(socket) }

    /// The names of the request, response and event rings (`qb_ipcc_us_setup_connect` in libqb's `lib/ipc_setup.c`).
    private static func handshake(on socket: Int32) -> [String]? {
        var timeout = timeval(tv_sec: 10, tv_usec: 0)
        for option in [SO_RCVTIMEO, SO_SNDTIMEO] { setsockopt(socket, SOL_SOCKET, option, &timeout, socklen_t(MemoryLayout<timeval>.size)) }
        var on: Int32 = 1
        setsockopt(socket, SOL_SOCKET, SO_PASSCRED, &on, 4)
        var address = sockaddr_un()
        address.sun_family = sa_family_t(AF_UNIX)
        withUnsafeMutableBytes(of: &address.sun_path) { $0.copyBytes(from: Array("\0cpg".utf8)) }
        // Releases of libqb differ in whether the abstract name is padded.
        let isConnected = [MemoryLayout<sockaddr_un>.size, 6].contains { length in
            withUnsafePointer(to: address) {
                $0.withMemoryRebound(to: sockaddr.self, capacity: 1) { connect(socket, $0, socklen_t(length)) == 0 }
            }
        }
        let request = [UInt8](aligned: [.max, 24, 1 << 20])
        var response = [UInt8](repeating: 0, count: 40 + 3 * 4096)
        guard isConnected, Glibc.send(socket, request, request.count, Int32(MSG_NOSIGNAL)) == request.count,
            recv(socket, &response, response.count, Int32(MSG_WAITALL)) == response.count, response.word(at: 16) == 0
        else { return nil }
        return (0..<3).map { String(decoding: response[(40 + $0 * 4096)...].prefix(4096).prefix { $0 != 0 }, as: UTF8.self) }
    }

    /// Queues messages for the group.
    func send(_ load: Load) {
        for content in load.contents {
            let length = UInt32(content.count)
            unsent.append([UInt8](aligned: [Self.multicastRequest, 40 + length, 0, Self.agreedOrder, length]) + content)
        }
    }

    /// Passes queued requests to the daemon, and returns what it has delivered. Never waits.
    func poll() throws(RunFailure) -> [DeliveryLog.Entry] {
        // One byte on the socket announces each message, in both directions.
        withUnsafeTemporaryAllocation(byteCount: 4096, alignment: 1) { buffer in
            while recv(socket, buffer.baseAddress, buffer.count, Int32(MSG_DONTWAIT)) > 0 {}
        }
        while let response = try responses.read() {
            let result = response.word(at: 16)
            guard result == Self.success || result == Self.tryAgain else {
                throw RunFailure(.failed, "cpg_join fails with error \(result)")
            }
            if result == Self.tryAgain { unsent.insert(joining, at: unsent.startIndex) }
        }
        while let request = unsent.first, !requests.isThrottled, isWritable, requests.write(request) {
            unsent.removeFirst()
            _ = Glibc.send(socket, "r", 1, Int32(MSG_NOSIGNAL))
        }
        var entries: [DeliveryLog.Entry] = []
        while let event = try events.read() {
            if let entry = Self.entry(of: event) { entries.append(entry) }
        }
        return entries
    }

    private var isWritable: Bool {
        var state = pollfd(fd: socket, events: Int16(POLLOUT), revents: 0)
        return Glibc.poll(&state, 1, 0) == 1 && state.revents == Int16(POLLOUT)
    }

    /// What an event tells; nil for other events than deliveries and group memberships, and for truncated ones.
    static func entry(of event: [UInt8]) -> DeliveryLog.Entry? {
        let (count, body) = (Int(event.word(at: eventFields)), eventFields + 24)
        switch event.word(at: 0) {
        case deliveryEvent where body + count <= event.count:
            let sender = event.word(at: eventFields + 8)
            return event.withUnsafeBytes {
                .message(DeliveryLog.Message(sender: sender, content: UnsafeRawBufferPointer(rebasing: $0[body..<body + count])))
            }
        case membershipEvent where body + 24 * count <= event.count:
            return .view((0..<count).map { event.word(at: body + 24 * $0) }.sorted())
        default: return nil
        }
    }
}
