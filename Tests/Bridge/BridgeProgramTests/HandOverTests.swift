import Bridging
import Captures
import CmanNode
import EngineKit
import Glibc
import LinuxRuntime
import Logging
import Sides
import TestSupport
import Testing
import TotemNode
import TotemWire
import WireFormat

@testable import BridgeConfiguration
@testable import BridgeProgram
@testable import ClusterTransport
@testable import Configuration

/// Packets between the Totem proxies of one process: nodes 1 and 2 have a proxy, and node 3 is another host.
@Suite(.timeLimit(.minutes(1))) struct HandOverTests {
    /// A bridge's sockets in an event loop, as in `BridgeProcess`, with a scripted proxy in place of the engines.
    struct Proxies: LoopParticipant, ~Copyable {
        let sockets: BridgeSockets
        /// The packets received, each with the proxy that received it, or `all`.
        var heard: [String] = []
        /// The largest number of packets passed in memory in one iteration of the loop.
        var mostInTurn = 0
        /// Ends the loop, once no packet is waiting to be passed in memory.
        var isDone: ([String]) -> Bool
        var answer: (String) -> Void

        var nextDeadline: Instant? { sockets.nextDeadline }
        var isFinished: Bool { isDone(heard) && sockets.nextDeadline == nil }

        mutating func ready(_ token: EventLoop.Token, at now: Instant) {
            sockets.receive(token, at: now, refused: { _, _ in }) { datagram, _, arrival in hear(datagram, arrival) }
        }

        mutating func advance(to now: Instant) {
            let before = heard.count
            sockets.deliver { datagram, _, arrival in hear(datagram, arrival) }
            mostInTurn = max(mostInTurn, heard.count - before)
        }

        mutating func stopRequested(at now: Instant) {}

        private mutating func hear(_ datagram: UnsafeRawBufferPointer, _ arrival: BridgeArrival) {
            let isToken = TotemGeneration.corosync3.identify(datagram)?.kind == .token
            let text = isToken ? "token" : String(decoding: datagram, as: UTF8.self)
            let receiver = if case .proxy(let node, _, _) = arrival { "\(node)" } else { "all" }
            heard.append("\(receiver) \(text)")
            answer("\(receiver) \(text)")
        }
    }

    let folder: TemporaryFolder
    let site: LoopbackSite
    let loop: EventLoop
    let settings: BridgeSettings
    let sockets: BridgeSockets
    /// Node 3.
    let host: DatagramSocket
    let token: [UInt8]

    init() throws { try self.init(transport: "udpu") }

    init(transport: String) throws {
        let site = try LoopbackSite()
        let numbers = 1...3
        let nodes = numbers.map {
            "node {\n nodeid: \($0)\n name: node\($0)\n ring0_addr: \(site.address(100 + $0))\n }"
        }
        folder = try TemporaryFolder()
        let yaml = try folder.write(
            "bridge.yaml",
            """
            cluster: alpha
            legacy:
              clusterConf: cluster.conf
              addresses: { \(numbers.map { "node\($0): \(site.address($0))" }.joined(separator: ", ")) }
            totem: { corosyncConf: corosync.conf }
            """
        )
        try folder.write(
            "cluster.conf",
            """
            <cluster name="alpha" config_version="1">
              <cman port="\(site.legacyPort)"/>
              <clusternodes>\(numbers.map { "<clusternode name=\"node\($0)\" nodeid=\"\($0)\"/>" }.joined())</clusternodes>
            </cluster>
            """
        )
        try folder.write(
            "corosync.conf",
            """
            totem {
              version: 2
              cluster_name: test
              transport: \(transport)
              interface {
                ringnumber: 0
                mcastport: \(site.totemPort)
              }
            }
            nodelist {
            \(nodes.joined(separator: "\n"))
            }
            """
        )
        settings = try BridgeSettings(contentsOf: yaml)
        loop = try EventLoop(handlingSignals: false)
        let loopback = try NetworkInterface.holding(site.address(1)).interface
        let logger = Logger(label: "test")
        sockets = try BridgeSockets(
            settings,
            interfaces: PerSide(both: loopback),
            registry: loop.registry,
            recorder: try PacketRecorder(path: "\(folder.path)/bridge.pcap", direction: .all, logger: logger),
            logger: logger
        )
        for node: UInt32 in [1, 2] { try sockets.open(node, on: .totem) }
        host = try DatagramSocket.node(at: Endpoint(site.address(103), site.totemPort), on: loopback, hops: 1)
        self.site = site
        var effects = Effects<Int, Never>()
        var message = OrfToken<Corosync3>()
        message.header.type = TotemMessageKind.token.rawValue
        let range = try effects.keep(&message)
        token = effects.bytes(range)
    }

    /// The NOMINATE that frees deadlocked kernels must go out when there is no legacy proxy.
    @Test func theHostItselfSendsToALegacyNode() throws {
        let loopback = try NetworkInterface.holding(site.address(3)).interface
        let node = try DatagramSocket.node(at: Endpoint(site.address(3), site.legacyPort), on: loopback, hops: 1)
        let destination = BridgeDestination.legacy(
            proxy: BridgeDestination.host,
            to: .endpoint(node.local, interface: 0)
        )
        Array("nominate".utf8).withUnsafeBytes { sockets.send($0, to: destination) { _ in nil } }
        sockets.flush()
        var descriptor = pollfd(fd: node.descriptor.number, events: Int16(POLLIN), revents: 0)
        try #require(poll(&descriptor, 1, 30_000) == 1)
        var batch = ReceiveBatch()
        batch.receive(from: node)
        let (text, source) = (String(decoding: batch.bytes(0), as: UTF8.self), batch.source(0))
        #expect(
            text == "nominate" && source.port == site.legacyPort && source.address.ipv4Number.map { $0 & 0xFF } != 0xFF
        )
    }

    private func send(_ bytes: [UInt8], from proxy: UInt32, to target: TotemDestination) {
        bytes.withUnsafeBytes { sockets.send($0, to: .totem(proxy: proxy, to: target)) { _ in [1, 2, 3] } }
    }

    private func send(_ text: String, from proxy: UInt32, to target: TotemDestination) {
        send(Array(text.utf8), from: proxy, to: target)
    }

    /// Node 3 sends to a proxy.
    private func hostSends(_ bytes: [UInt8], to proxy: Int) {
        var batch = SendBatch()
        _ = bytes.withUnsafeBytes {
            batch.add($0, to: Endpoint(site.address(100 + proxy), site.totemPort), through: host)
        }
        batch.flush(through: host)
    }

    /// Runs the loop until `isDone`. Returns the packets received, and the largest number passed in memory in one
    /// iteration.
    private func run(
        until isDone: @escaping ([String]) -> Bool,
        _ answer: @escaping (String) -> Void = { _ in }
    ) throws -> ([String], Int) {
        var proxies = Proxies(sockets: sockets, isDone: isDone, answer: answer)
        try loop.run(&proxies)
        return (proxies.heard, proxies.mostInTurn)
    }

    /// Node 3 sends a message to both proxies, then the token to the first, which forwards it immediately. The second
    /// copy arrives late, after the loop has found its socket empty.
    @Test func aTokenComesAfterTheMessagesThatWait() throws {
        hostSends(Array("message".utf8), to: 1)
        hostSends(token, to: 1)
        let (heard, _) = try run(until: { $0.count == 4 }) {
            if $0 == "1 message" { hostSends(Array("message".utf8), to: 2) }
            if $0 == "1 token" { send(token, from: 1, to: .node(2)) }
        }
        #expect(heard == ["1 message", "1 token", "2 message", "2 token"])
    }

    /// The first proxy multicasts a message and sends the token to node 3, which returns the token before the message
    /// has been passed to the other proxy.
    @Test func aTokenFromOutsideDoesNotOvertakeWhatProxiesSent() throws {
        send("message", from: 1, to: .members)
        hostSends(token, to: 2)
        let (heard, _) = try run(until: { $0.count == 2 })
        #expect(heard == ["2 message", "2 token"])
        #expect(sockets.counters.handedOver == 2)
    }

    /// Two proxies pass the token back and forth forever. The loop must still read packets from another host.
    @Test func proxiesAloneDoNotKeepTheLoopFromItsSockets() throws {
        send(token, from: 1, to: .node(2))
        var passes = 0
        var passesAtMessage: Int?
        let (_, mostInTurn) = try run(until: { _ in passes >= 10_000 }) {
            if $0 == "1 message" { passesAtMessage = passes }
            guard $0.hasSuffix("token"), passes < 10_000 else { return }
            passes += 1
            if passes == 100 { hostSends(Array("message".utf8), to: 1) }
            send(token, from: $0 == "1 token" ? 1 : 2, to: .node($0 == "1 token" ? 2 : 1))
        }
        #expect(mostInTurn == HandOver.turn)
        #expect(try #require(passesAtMessage) <= 100 + HandOver.turn)
    }

    /// Packets in flight to a closed proxy are lost, as with a closed socket. Its address then counts as another
    /// host's.
    @Test func aClosedProxyIsAnotherHost() throws {
        send("lost", from: 1, to: .node(2))
        sockets.close(2, on: .totem)
        let address = Endpoint(site.address(102), site.totemPort)
        // A process that another test forks at this moment holds a copy of the closed socket until it calls exec.
        var bound: DatagramSocket?
        for _ in 0..<1000 where bound == nil {
            do { bound = try DatagramSocket(bindingTo: address, role: .node) } catch { usleep(5000) }
        }
        let successor = try #require(bound)
        send("taken", from: 1, to: .node(2))
        sockets.flush()
        let (heard, _) = try run(until: { _ in true })
        #expect(heard.isEmpty)
        #expect(LoopbackDatagrams.receive(successor) == ["\(site.address(101)):\(site.totemPort) taken"])
    }

    @Test func whatHasNoRoomCountsAsNotSent() {
        for _ in 0..<HandOver.capacity + 3 { send("message", from: 1, to: .node(2)) }
        #expect(sockets.counters.sendFailures == 3)
    }

    /// With udp, a message goes on the wire once and reaches every other proxy once, although the loopback interface
    /// returns a copy.
    @Test func aMulticastIsSentOnce() throws {
        let test = try HandOverTests(transport: "udp")
        let group = try #require(test.settings.corosyncConf.multicast)
        let hearer = try DatagramSocket.receivingGroup(
            Endpoint(group, test.site.totemPort),
            on: try NetworkInterface.holding(test.site.address(1)).interface
        )
        test.send("message", from: 1, to: .members)
        test.sockets.flush()
        test.hostSends(Array("end".utf8), to: 2)
        let (heard, _) = try test.run(until: { $0.contains("2 end") })
        #expect(heard.sorted() == ["2 end", "all message"])
        #expect(LoopbackDatagrams.receive(hearer) == ["\(test.site.address(101)):\(test.site.totemPort) message"])
    }

    /// A packet that was passed in memory appears once in the capture, as if it had been on the wire.
    @Test func recordingsAreWhole() throws {
        // The capture is complete once its recorder has been released.
        let (folder, site) = try {
            let test = try HandOverTests()
            test.send("message", from: 1, to: .members)
            test.send(token, from: 1, to: .node(2))
            _ = try test.run(until: { $0.count == 2 })
            return (test.folder, test.site)
        }()
        let datagrams = try CaptureFile.datagrams(atPath: "\(folder.path)/bridge.pcap")
        #expect(datagrams.map(\.source.address) == [site.address(101), site.address(101), site.address(101)])
        #expect(datagrams.map(\.destination.address) == [site.address(102), site.address(103), site.address(102)])
        #expect(datagrams.last?.payload == token)
    }

    @Test func onlyTheLastJoinThatWaitsIsHandedOver() {
        let handOver = HandOver()
        for (text, target) in [("join 1", 2), ("join 1", 3), ("token", 2), ("join 2", 2)] as [(String, UInt32)] {
            Array(text.utf8).withUnsafeBytes {
                handOver.add($0, from: host.local, to: .proxy(target, side: .totem), isJoin: text != "token")
            }
        }
        var heard: [String] = []
        handOver.run { datagram, _, _ in heard.append(String(decoding: datagram, as: UTF8.self)) }
        #expect(heard == ["join 1", "token", "join 2"])
    }
}
