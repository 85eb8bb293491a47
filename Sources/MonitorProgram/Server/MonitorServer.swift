import Glibc
import LinuxRuntime
import NIOCore
import NIOHTTP1
import NIOPosix
import Synchronization
import WireFormat

/// Answers HTTP, on one thread.
final class MonitorServer: Sendable {
    private let group = MultiThreadedEventLoopGroup(numberOfThreads: 1)
    /// The Unix socket, which goes with the server.
    private let path: String?
    /// Where it answers.
    let address: ListenAddress

    /// More connections than this at a time are closed at once.
    static let connectionLimit = 64

    private final class Connections: Sendable {
        let count = Mutex(0)
    }

    private struct TooManyConnections: Error {}

    /// Answers at `address` what `site` has to say.
    init(_ site: Site, at address: ListenAddress) throws {
        let connections = Connections()
        let bootstrap = ServerBootstrap(group: group)
            .serverChannelOption(.socketOption(.so_reuseaddr), value: 1)
            .childChannelOption(.maxMessagesPerRead, value: 1)
            .childChannelInitializer { channel in
                let isTooMany = connections.count.withLock { count in
                    count += 1
                    return count > Self.connectionLimit
                }
                channel.closeFuture.whenComplete { _ in connections.count.withLock { $0 -= 1 } }
                return channel.eventLoop.makeCompletedFuture {
                    if isTooMany { throw TooManyConnections() }
                    try Self.add(site, to: channel.pipeline.syncOperations)
                }
            }
        do {
            switch address {
            case .path(let path):
                _ = try bootstrap.withBoundSocket(UnixListener.open(path, of: "monitor").release()).wait()
                (self.path, self.address) = (path, address)
            case .loopback(let endpoint):
                let channel = try bootstrap.bind(host: "\(endpoint.address)", port: Int(endpoint.port)).wait()
                var endpoint = endpoint
                endpoint.port = UInt16(channel.localAddress?.port ?? 0)
                (path, self.address) = (nil, .loopback(endpoint))
            }
        } catch let error as IOError {
            try? group.syncShutdownGracefully()
            throw SystemCallError("listen at \(address)", code: error.errnoCode)
        } catch {
            try? group.syncShutdownGracefully()
            throw error
        }
    }

    private static func add(_ site: Site, to pipeline: ChannelPipeline.SynchronousOperations) throws {
        var limits = NIOHTTPDecoderLimitConfiguration()
        // What browsers and proxies send is below 4 KiB.
        limits.maxHeaderFieldSize = 8192
        limits.maxHeaderListSize = 16_384
        limits.maxHeaderFieldCount = 64
        try pipeline.configureHTTPServerPipeline(
            withErrorHandling: true,
            withEncoderConfiguration: HTTPResponseEncoder.Configuration(),
            withDecoderLimitConfiguration: limits
        )
        try pipeline.addHandler(RequestHandler(site))
    }

    /// Closes all connections.
    func stop() {
        try? group.syncShutdownGracefully()
        if let path { unlink(path) }
    }
}
