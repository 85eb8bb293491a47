import Glibc
import LinuxRuntime
import WireFormat

/// Non-blocking TCP sockets.
enum StreamSocket {
    /// Linux doubles this value. Its default send limit of 4 MiB allows only about 30 MB/s at a round trip of 100 ms.
    private static let bufferSize: Int32 = 16 << 20

    /// Connections are refused until `listen`.
    static func bind(to endpoint: Endpoint) throws(SystemCallError) -> FileDescriptor {
        try open(endpoint, "listen at \(endpoint)") { socket, address, length in
            set(SO_REUSEADDR, to: 1, level: SOL_SOCKET, of: socket)
            return Glibc.bind(socket, address, length) == 0
        }
    }

    static func listen(_ socket: borrowing FileDescriptor, at endpoint: Endpoint) throws(SystemCallError) {
        guard Glibc.listen(socket.number, 64) == 0 else { throw SystemCallError("listen at \(endpoint)", code: errno) }
    }

    /// Only begins to connect: the first write reports a failure.
    static func connect(to endpoint: Endpoint) throws(SystemCallError) -> FileDescriptor {
        try open(endpoint, "connect to \(endpoint)") { Glibc.connect($0, $1, $2) == 0 || errno == EINPROGRESS }
    }

    /// The next waiting connection, which the caller owns, and its address.
    static func accept(_ listener: Int32) -> (number: Int32, peer: String)? {
        var storage = sockaddr_storage()
        var length = socklen_t(MemoryLayout<sockaddr_storage>.size)
        var host = [CChar](repeating: 0, count: 64)
        let number = withUnsafeMutableBytes(of: &storage) { bytes in
            let address = bytes.baseAddress?.assumingMemoryBound(to: sockaddr.self)
            let number = Glibc.accept(listener, address, &length)
            if number >= 0 { getnameinfo(address, length, &host, 63, nil, 0, NI_NUMERICHOST) }
            return number
        }
        guard number >= 0 else { return nil }
        _ = fcntl(number, F_SETFL, O_NONBLOCK)
        return (number, String(decoding: host.prefix { $0 != 0 }.map(UInt8.init(truncatingIfNeeded:)), as: UTF8.self))
    }

    private static func open(
        _ endpoint: Endpoint,
        _ operation: String,
        _ body: (Int32, UnsafePointer<sockaddr>, socklen_t) -> Bool
    ) throws(SystemCallError) -> FileDescriptor {
        var hints = addrinfo()
        hints.ai_flags = AI_NUMERICHOST | AI_NUMERICSERV
        var list: UnsafeMutablePointer<addrinfo>?
        guard getaddrinfo("\(endpoint.address)", "\(endpoint.port)", &hints, &list) == 0, let info = list?.pointee
        else {
            throw SystemCallError(operation, code: EAFNOSUPPORT)
        }
        defer { freeaddrinfo(list) }
        let number = socket(
            info.ai_family,
            Int32(SOCK_STREAM.rawValue | SOCK_NONBLOCK.rawValue | SOCK_CLOEXEC.rawValue),
            0
        )
        guard number >= 0 else { throw SystemCallError(operation, code: errno) }
        let descriptor = FileDescriptor(owning: number)
        // Accepted sockets inherit these. Without CAP_NET_ADMIN the buffers keep the kernel's autotuning.
        for option in [SO_SNDBUFFORCE, SO_RCVBUFFORCE] { set(option, to: bufferSize, level: SOL_SOCKET, of: number) }
        set(TCP_NODELAY, to: 1, level: Int32(IPPROTO_TCP), of: number)
        // The send buffer is for bytes in flight. On a slow line, acknowledgements and pings must not wait behind all
        // of it.
        set(TCP_NOTSENT_LOWAT, to: Int32(SecureLink.bufferSize), level: Int32(IPPROTO_TCP), of: number)
        guard body(number, info.ai_addr, info.ai_addrlen) else { throw SystemCallError(operation, code: errno) }
        return descriptor
    }

    private static func set(_ option: Int32, to value: Int32, level: Int32, of socket: Int32) {
        var value = value
        setsockopt(socket, level, option, &value, 4)
    }
}
