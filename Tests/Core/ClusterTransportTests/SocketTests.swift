import EngineKit
import Foundation
import LinuxRuntime
import TestSupport
import Testing
import WireFormat

@testable import ClusterTransport

@Suite struct SocketTests {
    @Test func aNodeSendsEverythingFromItsOwnAddress() throws {
        let interface = try NetworkInterface.holding(LoopbackDatagrams.loopback(1)).interface
        let first = try DatagramSocket.node(at: Endpoint(LoopbackDatagrams.loopback(1), 0), on: interface, hops: 1)
        let second = try DatagramSocket.node(
            at: Endpoint(LoopbackDatagrams.loopback(2), first.local.port),
            on: interface,
            hops: 1
        )
        let group = Endpoint(try interface.broadcast(for: IPAddress(ipv4: 0x7F00_0001)), first.local.port)
        // Two processes of one host share the broadcast address.
        let hearers = try (0..<2).map { _ in try DatagramSocket.receivingGroup(group, on: interface) }
        let batch = LoopbackDatagrams.send("hello", from: first, to: group)
        #expect(batch.sent == 1)
        #expect(batch.failed == 0)
        for hearer in hearers { #expect(LoopbackDatagrams.receive(hearer) == ["\(first.local) hello"]) }
        #expect(LoopbackDatagrams.receive(second).isEmpty)
        _ = LoopbackDatagrams.send("ack", from: second, to: first.local)
        #expect(LoopbackDatagrams.receive(first) == ["\(second.local) ack"])
    }

    /// Without a receive timestamp, the kernel returns the time of the query, as if the datagram had not waited.
    @Test func theFirstDatagramHasItsArrival() throws {
        // The kernel starts to timestamp packets only shortly after the first socket requests it.
        var sockets: [DatagramSocket] = []
        for _ in 0..<100 {
            let socket = try DatagramSocket(bindingTo: Endpoint(LoopbackDatagrams.loopback(1), 0), role: .node)
            sockets.append(socket)
            socket.noteArrivals()
            _ = LoopbackDatagrams.send("first", from: socket, to: socket.local)
            #expect(LoopbackDatagrams.receive(socket).count == 1)
            let question = WallClock.now()
            if try #require(socket.latestArrival) < question { return }
            usleep(100_000)
        }
        Issue.record("none of \(sockets.count) first datagrams had its arrival")
    }

    @Test func multicastsReachEveryGroupSocketOnTheInterface() throws {
        let interface = try NetworkInterface.holding(LoopbackDatagrams.loopback(3)).interface
        let node = try DatagramSocket.node(at: Endpoint(LoopbackDatagrams.loopback(3), 0), on: interface, hops: 1)
        let group = try #require(Endpoint("239.192.77.9:\(node.local.port)"))
        let hearers = try (0..<2).map { _ in try DatagramSocket.receivingGroup(group, on: interface) }
        _ = LoopbackDatagrams.send("join", from: node, to: group)
        for hearer in hearers { #expect(LoopbackDatagrams.receive(hearer) == ["\(node.local) join"]) }
    }

    /// Both networks of a ring may have one group, as with cman of RHEL 5.
    @Test func multicastsAreHeardOnTheirInterfaceOnly() throws {
        let loopback = try NetworkInterface(named: "lo")
        let names = try FileManager.default.contentsOfDirectory(atPath: "/sys/class/net")
        let other = try #require(names.lazy.filter { $0 != "lo" }.compactMap { try? NetworkInterface(named: $0) }.first)
        let node = try DatagramSocket.node(at: Endpoint(LoopbackDatagrams.loopback(10), 0), on: loopback, hops: 1)
        let group = try #require(Endpoint("239.192.77.10:\(node.local.port)"))
        let hearer = try DatagramSocket.receivingGroup(group, on: loopback)
        let elsewhere = try DatagramSocket.receivingGroup(group, on: other)
        _ = LoopbackDatagrams.send("join", from: node, to: group)
        #expect(LoopbackDatagrams.receive(hearer) == ["\(node.local) join"])
        #expect(LoopbackDatagrams.receive(elsewhere).isEmpty)
    }

    @Test func largeBatchesArriveInOrder() throws {
        let interface = try NetworkInterface.holding(LoopbackDatagrams.loopback(4)).interface
        let sender = try DatagramSocket.node(at: Endpoint(LoopbackDatagrams.loopback(4), 0), on: interface, hops: 1)
        let receiver = try DatagramSocket.node(at: Endpoint(LoopbackDatagrams.loopback(5), 0), on: interface, hops: 1)
        var batch = SendBatch(capacity: 1000)
        for number in 0..<200 {
            _ = Array("\(number)".utf8).withUnsafeBytes { batch.add($0, to: receiver.local, through: sender) }
        }
        batch.flush(through: sender)
        #expect(batch.sent == 200)
        #expect(LoopbackDatagrams.receive(receiver) == (0..<200).map { "\(sender.local) \($0)" })
    }

    /// More targets than fit in one system call, followed by a new datagram, which must not reuse the same buffer.
    @Test func aDatagramIsRepeatedToEveryTarget() throws {
        let interface = try NetworkInterface.holding(LoopbackDatagrams.loopback(7)).interface
        let sender = try DatagramSocket.node(at: Endpoint(LoopbackDatagrams.loopback(7), 0), on: interface, hops: 1)
        let receivers = try (8...9).map {
            try DatagramSocket.node(at: Endpoint(LoopbackDatagrams.loopback($0), 0), on: interface, hops: 1)
        }
        var batch = SendBatch()
        for text in ["first", "second"] {
            let stored = try #require(
                Array(text.utf8).withUnsafeBytes { batch.add($0, to: receivers[0].local, through: sender) }
            )
            for number in 1..<100 { batch.add(stored, to: receivers[number % 2].local, through: sender) }
        }
        batch.flush(through: sender)
        #expect(batch.sent == 200)
        let wanted = ["first", "second"].flatMap { text in (0..<50).map { _ in "\(sender.local) \(text)" } }
        for receiver in receivers { #expect(LoopbackDatagrams.receive(receiver) == wanted) }
    }

    /// Sent like the fragments of a message, with and without a receiver that coalesces them.
    @Test(arguments: [false, true])
    func datagramsOfOneLengthGoTogether(_ areReceivedTogether: Bool) throws {
        let interface = try NetworkInterface.holding(LoopbackDatagrams.loopback(11)).interface
        let sender = try DatagramSocket.node(at: Endpoint(LoopbackDatagrams.loopback(11), 0), on: interface, hops: 1)
        let receiver = try DatagramSocket.node(at: Endpoint(LoopbackDatagrams.loopback(12), 0), on: interface, hops: 1)
        if areReceivedTogether { receiver.receiveTogether() }
        // 45 full datagrams and a remainder.
        let bytes = (0..<45_700).map { UInt8(truncatingIfNeeded: $0 / 1000) }
        var batch = SendBatch()
        let stored = try #require(
            bytes.withUnsafeBytes { batch.add($0, segment: 1000, to: receiver.local, through: sender) }
        )
        batch.add(stored, to: receiver.local, through: sender)
        batch.flush(through: sender)
        #expect(batch.sent == 92 && batch.failed == 0)
        var incoming = ReceiveBatch()
        var (received, reads): ([[UInt8]], Int) = ([], 0)
        while incoming.receive(from: receiver) > 0 {
            for index in 0..<incoming.count {
                reads += 1
                #expect(incoming.source(index) == sender.local)
                incoming.eachPart(of: index) { received.append(Array($0)) }
            }
        }
        let once = (0..<46).map { Array(repeating: UInt8($0), count: $0 < 45 ? 1000 : 700) }
        #expect(received == once + once)
        #expect(areReceivedTogether ? reads < 10 : reads == 92)
    }

    /// However the kernel batches datagrams, each arrives exactly as it was added.
    @Test func joinedDatagramsArriveAsTheyWereAdded() throws {
        let interface = try NetworkInterface.holding(LoopbackDatagrams.loopback(14)).interface
        let sender = try DatagramSocket.node(at: Endpoint(LoopbackDatagrams.loopback(14), 0), on: interface, hops: 1)
        let receivers = try (15...16).map {
            try DatagramSocket.node(at: Endpoint(LoopbackDatagrams.loopback($0), 0), on: interface, hops: 1)
        }
        // Equal, shorter, longer and empty datagrams, and more of one length than the kernel accepts in one batch.
        let lengths = [1380, 1380, 1380, 200, 1380, 1400, 1400, 0, 0, 5, 5] + Array(repeating: 300, count: 70)
        var batch = SendBatch(joinsEqual: true)
        var sent: [[[UInt8]]] = [[], []]
        for (number, length) in lengths.enumerated() {
            let datagram = [UInt8](repeating: UInt8(number), count: length)
            for target in number % 3 == 0 ? [0, 1] : [number / 20 % 2] {
                sent[target].append(datagram)
                _ = datagram.withUnsafeBytes { batch.add($0, to: receivers[target].local, through: sender) }
            }
        }
        batch.flush(through: sender)
        #expect(batch.sent == UInt64(sent[0].count + sent[1].count) && batch.failed == 0)
        var incoming = ReceiveBatch()
        for (receiver, wanted) in zip(receivers, sent) {
            var received: [[UInt8]] = []
            while incoming.receive(from: receiver) > 0 {
                received += (0..<incoming.count).map { Array(incoming.bytes($0)) }
            }
            #expect(received == wanted)
        }
    }

    /// Each datagram is too large for the interface, regardless of where it is segmented.
    @Test func datagramsTooLargeForTheInterfaceAreCounted() throws {
        let interface = try NetworkInterface.holding(LoopbackDatagrams.loopback(13)).interface
        let sender = try DatagramSocket.node(at: Endpoint(LoopbackDatagrams.loopback(13), 0), on: interface, hops: 1)
        try sender.keepPacketsWhole()
        var batch = SendBatch()
        let bytes = [UInt8](repeating: 0, count: 65_530)
        _ = bytes.withUnsafeBytes { batch.add($0, to: sender.local, through: sender) }
        batch.flush(through: sender)
        #expect((batch.sent, batch.failed, batch.tooLarge) == (0, 1, 1))
    }

    @Test func anAddressInUseIsAnErrorThatNamesIt() throws {
        let first = try DatagramSocket(bindingTo: Endpoint(LoopbackDatagrams.loopback(6), 0), role: .node)
        let error = #expect(throws: SystemCallError.self) { try DatagramSocket(bindingTo: first.local, role: .node) }
        #expect(error?.description == "cannot bind a UDP socket to \(first.local): Address already in use")
    }

    @Test func anAddressOfAnotherHostIsHeldNowhere() throws {
        let address = try #require(IPAddress("192.0.2.77"))
        #expect(throws: SystemCallError.self) { try NetworkInterface.holding(address) }
    }
}
