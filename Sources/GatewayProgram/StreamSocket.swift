import Glibc
import LinuxRuntime
import WireFormat

/// Non-blocking TCP sockets.
enum StreamSocket {
    static func listen(at endpoint: Endpoint) throws(SystemCallError) -> FileDescriptor {
        try open(endpoint, "listen at \(endpoint)") { socket, address, length in
            var isOn: Int32 = 1
            setsockopt(socket, SOL_SOCKET, SO_REUSEADDR, &isOn, 4)
            return bind(socket, address, length) == 0 && Glibc.listen(socket, 64) == 0
        }
    }

    /// Only begins to connect: the first write reports a failure.
    static func connect(to endpoint: Endpoint) throws(SystemCallError) -> FileDescriptor {
        try open(endpoint, "connect to \(endpoint)") { Glibc.connect($0, $1, $2) == 0 || errno == EINPROGRESS }
    }

    /// The next waiting connection, which the caller owns, and its address.
    static func accept(_ listener: Int32) -> (number: Int32, peer: String)? {
        var (storage, length) = (sockaddr_storage(), socklen_t(MemoryLayout<sockaddr_storage>.size))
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
        guard getaddrinfo("\(endpoint.address)", "\(endpoint.port)", &hints, &list) == 0, let info = list?.pointee else {
            throw SystemCallError(operation, code: EAFNOSUPPORT)
        }
        defer { freeaddrinfo(list) }
        let number = socket(info.ai_family, Int32(SOCK_STREAM.rawValue | SOCK_NONBLOCK.rawValue | SOCK_CLOEXEC.rawValue), 0)
        guard number >= 0 else { throw SystemCallError(operation, code: errno) }
        let descriptor = FileDescriptor(owning: number)
        guard body(number, info.ai_addr, info.ai_addrlen) else { throw SystemCallError(operation, code: errno) }
        return descriptor
    }
}
