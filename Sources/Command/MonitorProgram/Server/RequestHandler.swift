import NIOCore
import NIOHTTP1

/// Handles one connection, which carries one request.
final class RequestHandler: ChannelInboundHandler {
    typealias InboundIn = HTTPServerRequestPart
    typealias OutboundOut = HTTPServerResponsePart

    private let site: Site
    private let streams: ConnectionLimit
    private var request: HTTPRequestHead?
    private var end: Scheduled<Void>?
    private var stream = EventStream(after: nil)

    /// The time limit for receiving a request and for the client to read the response.
    static let requestTimeout = TimeAmount.seconds(10)
    /// The interval at which an event stream checks for new events.
    private static let period = TimeAmount.milliseconds(250)

    init(_ site: Site, streams: ConnectionLimit) {
        self.site = site
        self.streams = streams
    }

    func channelActive(context: ChannelHandlerContext) {
        end = context.eventLoop.assumeIsolated().scheduleTask(in: Self.requestTimeout) { context.close(promise: nil) }
        context.fireChannelActive()
    }

    func channelInactive(context: ChannelHandlerContext) {
        end?.cancel()
        context.fireChannelInactive()
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        switch Self.unwrapInboundIn(data) {
        case .head(let head): request = head
        case .body: break
        case .end:
            guard let request else { return }
            switch site.answer(request) {
            case .response(let response): send(response, to: request, context)
            case .stream(let stream):
                guard streams.admits(context.channel) else {
                    let text = "\(MonitorServer.streamLimit) event streams are open: close one, or try again later\n"
                    return send(Response(status: .serviceUnavailable, body: text), to: request, context)
                }
                self.stream = stream
                begin(request, context)
            }
        }
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) { context.close(promise: nil) }

    private func send(_ response: Response, to request: HTTPRequestHead, _ context: ChannelHandlerContext) {
        var headers = response.head
        headers.add(name: "Content-Length", value: "\(response.body.utf8.count)")
        let head = HTTPResponseHead(version: request.version, status: response.status, headers: headers)
        context.write(Self.wrapOutboundOut(.head(head)), promise: nil)
        if request.method != .HEAD {
            context.write(Self.wrapOutboundOut(.body(.byteBuffer(ByteBuffer(string: response.body)))), promise: nil)
        }
        context.writeAndFlush(Self.wrapOutboundOut(.end(nil))).assumeIsolated().whenComplete { _ in
            context.close(promise: nil)
        }
    }

    // MARK: Events

    private func begin(_ request: HTTPRequestHead, _ context: ChannelHandlerContext) {
        end?.cancel()
        let response = Response(type: "text/event-stream", body: "")
        context.writeAndFlush(
            Self.wrapOutboundOut(
                .head(HTTPResponseHead(version: request.version, status: .ok, headers: response.head))
            ),
            promise: nil
        )
        continueStream(context)
    }

    private func continueStream(_ context: ChannelHandlerContext) {
        // Close slow clients instead of buffering; they resume with Last-Event-ID.
        guard context.channel.isWritable else { return context.close(promise: nil) }
        let text = stream.unsentText(of: site.watch.snapshot)
        if !text.isEmpty {
            context.writeAndFlush(Self.wrapOutboundOut(.body(.byteBuffer(ByteBuffer(string: text)))), promise: nil)
        }
        end = context.eventLoop.assumeIsolated().scheduleTask(in: Self.period) { self.continueStream(context) }
    }
}
