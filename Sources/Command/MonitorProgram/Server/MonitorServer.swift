import Glibc
import LinuxRuntime
import NIOCore
import NIOHTTP1
import NIOPosix
import WireFormat

/// A single-threaded HTTP server.
final class MonitorServer: Sendable {
    private let group = MultiThreadedEventLoopGroup(numberOfThreads: 1)
    /// The Unix socket, which is removed when the server stops.
    private let path: String?
    /// The bound address.
    let address: ListenAddress

    /// More connections than this at a time are closed at once.
    static let connectionLimit = 64
    /// Event streams never time out, so they get only a part of the connections.
    static let streamLimit = 16

    private struct TooManyConnections: Error {}

    /// Serves `site` at `address`.
    init(_ site: Site, at address: ListenAddress) throws {
        let connections = ConnectionLimit(Self.connectionLimit)
        let streams = ConnectionLimit(Self.streamLimit)
        let bootstrap = ServerBootstrap(group: group)
            .serverChannelOption(.socketOption(.so_reuseaddr), value: 1)
            .childChannelOption(.maxMessagesPerRead, value: 1)
            .childChannelInitializer { channel in
                channel.eventLoop.makeCompletedFuture {
                    guard connections.admits(channel) else { throw TooManyConnections() }
                    try Self.add(RequestHandler(site, streams: streams), to: channel.pipeline.syncOperations)
                }
            }
        do {
            switch address {
            case .path(let path):
                _ = try bootstrap.withBoundSocket(UnixListener.open(path, of: "monitor").release()).wait()
                self.path = path
                self.address = address
            case .loopback(let endpoint):
                let channel = try bootstrap.bind(host: "\(endpoint.address)", port: Int(endpoint.port)).wait()
                var endpoint = endpoint
                endpoint.port = UInt16(channel.localAddress?.port ?? 0)
                path = nil
                self.address = .loopback(endpoint)
            }
        } catch let error as IOError {
            try? group.syncShutdownGracefully()
            throw SystemCallError("listen at \(address)", code: error.errnoCode)
        } catch {
            try? group.syncShutdownGracefully()
            throw error
        }
    }

    private static func add(_ handler: RequestHandler, to pipeline: ChannelPipeline.SynchronousOperations) throws {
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
        try pipeline.addHandler(handler)
    }

    /// Closes all connections.
    func stop() {
        try? group.syncShutdownGracefully()
        if let path { unlink(path) }
    }
}
