import EngineKit
import Glibc
import LinuxRuntime
import Synchronization
import WireFormat

/// The connection to the other site. A separate thread connects, encrypts and waits, so that none of this delays the
/// token.
final class SecureLink: Sendable {
    enum Event: Sendable, Equatable {
        /// An authenticated connection replaces any other. `send` and `close` name it by `number`.
        case opened(number: UInt64, peer: String)
        case received([UInt8])
        case closed(String)
        /// An attempt to connect has failed.
        case failed(String)
    }

    fileprivate struct Mailbox {
        var events: [Event] = []
        var receivedBytes = 0
        var outgoing: [UInt8] = []
        /// The connection that `outgoing` is for; nil when there is none, or it is to be closed.
        var current: UInt64?
        var isStopped = false
    }

    /// The approximate limit of bytes queued between the threads, in each direction.
    static let bufferSize = 256 << 10

    /// Readable when there are events, or there is room to send again.
    let wakeUp: WakeUp
    fileprivate let orders: WakeUp
    fileprivate let mailbox = Mutex(Mailbox())
    fileprivate let peer: GatewaySettings.Peer
    fileprivate let timeout: Interval
    let listener: FileDescriptor

    /// Binds the port if this end listens.
    init(_ peer: GatewaySettings.Peer, timeout: Interval) throws(SystemCallError) {
        let wakeUp = try WakeUp()
        let orders = try WakeUp()
        // poll ignores a negative number.
        listener = peer.listens ? try StreamSocket.bind(to: peer.endpoint) : FileDescriptor(owning: -1)
        self.wakeUp = wakeUp
        self.orders = orders
        self.peer = peer
        self.timeout = timeout
    }

    /// Starts to connect or accept, and retries after every failure.
    func start() throws(SystemCallError) {
        if peer.listens { try StreamSocket.listen(listener, at: peer.endpoint) }
        try BackgroundThread.start { LinkWorker(self).run() }
    }

    /// Ends the thread, and with it the connection.
    func stop() { order { $0.isStopped = true } }

    func takeEvents() -> [Event] {
        wakeUp.wait(atMost: .zero)
        var events: [Event] = []
        order {
            swap(&events, &$0.events)
            $0.receivedBytes = 0
        }
        return events
    }

    var hasRoom: Bool { mailbox.withLock { $0.outgoing.count < Self.bufferSize } }

    func send(_ bytes: [UInt8], on number: UInt64) { order { if $0.current == number { $0.outgoing += bytes } } }

    func close(_ number: UInt64) { order { if $0.current == number { $0.current = nil } } }

    private func order(_ change: (inout Mailbox) -> Void) {
        mailbox.withLock { change(&$0) }
        orders.raise()
    }
}

/// The state of a link's thread.
private final class LinkWorker {
    private let link: SecureLink
    private var context: TLSContext?
    /// Oldest first. An unfinished handshake never disturbs `session`.
    private var handshakes: [TLSSession] = []
    private var session: TLSSession?
    private var number: UInt64 = 0
    private var unwritten: ArraySlice<UInt8> = []
    private var buffer = [UInt8](repeating: 0, count: 16 << 10)
    private var nextAttempt = Instant.zero

    private static let mostHandshakes = 64
    private static let mostEvents = 256

    init(_ link: SecureLink) { self.link = link }

    func run() {
        while !link.mailbox.withLock({ $0.isStopped }) {
            do { try begin(at: MonotonicClock.now()) } catch { post(.failed("\(error)")) }
            continueHandshakes(at: MonotonicClock.now())
            do {
                try transfer()
            } catch {
                session = nil
                post(.closed("\(error)"))
            }
            wait()
        }
    }

    private func begin(at now: Instant) throws {
        if !link.peer.listens {
            guard session == nil, handshakes.isEmpty, nextAttempt <= now else { return }
            nextAttempt = now + .seconds(1)
        }
        let context = try context ?? TLSContext(key: link.peer.key)
        self.context = context
        let endpoint = link.peer.endpoint
        let deadline = now + link.timeout
        if !link.peer.listens {
            handshakes = [
                TLSSession(
                    try StreamSocket.connect(to: endpoint),
                    peer: "\(endpoint)",
                    isServer: false,
                    in: context,
                    deadline: deadline
                )
            ]
        } else if let (socket, peer) = StreamSocket.accept(link.listener.number) {
            if handshakes.count == Self.mostHandshakes { handshakes.removeFirst() }
            handshakes.append(
                TLSSession(FileDescriptor(owning: socket), peer: peer, isServer: true, in: context, deadline: deadline)
            )
        }
    }

    private func continueHandshakes(at now: Instant) {
        handshakes = handshakes.filter { candidate in
            do {
                if try candidate.shakeHands() {
                    session = candidate
                    unwritten = []
                    number += 1
                    link.mailbox.withLock { [number] mailbox in
                        mailbox.current = number
                        mailbox.outgoing = []
                    }
                    post(.opened(number: number, peer: candidate.peer))
                } else if now < candidate.deadline {
                    return true
                } else {
                    post(.failed("no connection with \(candidate.peer): no TLS handshake within \(link.timeout)"))
                }
            } catch {
                post(.failed("no connection with \(candidate.peer): \(error)"))
            }
            return false
        }
    }

    private var mayRead: Bool { link.mailbox.withLock { $0.receivedBytes < SecureLink.bufferSize } }

    private func transfer() throws(TLSFailure) {
        guard link.mailbox.withLock({ $0.current != nil }) else { return session = nil }
        guard let session else { return }
        try read(session)
        if unwritten.isEmpty {
            unwritten = link.mailbox.withLock { mailbox in
                defer { mailbox.outgoing = [] }
                return mailbox.outgoing[...]
            }
            if unwritten.count >= SecureLink.bufferSize { link.wakeUp.raise() }
        }
        while !unwritten.isEmpty, case let count = try session.write(unwritten), count > 0 {
            unwritten = unwritten.dropFirst(count)
        }
    }

    private func read(_ session: TLSSession) throws(TLSFailure) {
        var received: [UInt8] = []
        // Data that arrived before an error is still delivered.
        defer { if !received.isEmpty { post(.received(received)) } }
        while received.count < SecureLink.bufferSize, mayRead, case let count = try session.read(into: &buffer),
            count > 0
        {
            received += buffer[..<count]
        }
    }

    private func post(_ event: SecureLink.Event) {
        link.mailbox.withLock { mailbox in
            if case .failed = event, mailbox.events.count >= Self.mostEvents { return }
            if case .received(let bytes) = event { mailbox.receivedBytes += bytes.count }
            mailbox.events.append(event)
        }
        link.wakeUp.raise()
    }

    private func wait() {
        func watch(_ number: Int32, reading: Bool = true, writing: Bool = false) -> pollfd {
            pollfd(fd: number, events: Int16((reading ? POLLIN : 0) | (writing ? POLLOUT : 0)), revents: 0)
        }
        var watched = [watch(link.orders.reading.number), watch(link.listener.number)]
        watched += handshakes.map { watch($0.socket.number, writing: $0.wantsToWrite) }
        if let session {
            let hasOutput = !unwritten.isEmpty || link.mailbox.withLock { !$0.outgoing.isEmpty }
            watched.append(watch(session.socket.number, reading: mayRead, writing: hasOutput || session.wantsToWrite))
        }
        poll(&watched, nfds_t(watched.count), 250)
        if watched[0].revents != 0 { link.orders.wait(atMost: .zero) }
    }
}
