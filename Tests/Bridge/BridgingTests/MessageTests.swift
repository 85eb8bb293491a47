import Bridging
import EngineKit
import Testing

@Suite struct MessageTests {
    private func message(
        _ source: UInt32,
        _ target: UInt32 = 0,
        port: UInt8 = 11,
        _ payload: [UInt8] = [1],
        receipt: UInt64? = nil
    )
        -> SideMessage
    {
        SideMessage(
            source: source,
            target: target,
            sourcePort: 7,
            targetPort: port,
            payload: payload,
            receipt: receipt.map { Receipt($0) }
        )
    }

    private func tags(_ orders: [SideOrder]) -> [SendTag] {
        orders.compactMap { if case .send(_, let tag) = $0 { tag } else { nil } }
    }

    @Test func aShortQueueIsAcknowledgedOnReceiptAndItsLossWouldBeAnnounced() {
        var bench = BridgeBench.upgrading()
        for receipt: UInt64 in 1...65 { bench.report(.message(message(1, receipt: receipt)), from: .legacy) }
        #expect(bench.orders(to: .legacy) == (1...64).map { SideOrder.acknowledge(Receipt($0)) })
        #expect(bench.bridge.unfinishedPorts(on: .totem).ports == [11])
        #expect(bench.bridge.status(at: bench.now).counters.acknowledgedEarly.legacy == 0)
    }

    @Test func behindALongQueueAnAcknowledgementMeansOrdered() throws {
        var bench = BridgeBench.upgrading(shortQueue: 0)
        bench.report(.message(message(1, receipt: 9)), from: .legacy)
        let orders = bench.orders(to: .totem)
        let tag = try #require(tags(orders).first)
        #expect(orders == [.send(message(1), tag)])
        bench.advance(by: .milliseconds(300))
        #expect(bench.orders(to: .legacy).isEmpty)
        bench.report(.ordered(from: 1, tag), from: .totem)
        #expect(bench.orders(to: .legacy) == [.acknowledge(Receipt(9))])
        bench.advance(by: .seconds(10))
        #expect(bench.orders(to: .legacy).isEmpty)
        #expect(bench.bridge.status(at: bench.now).counters.carried.legacy == 1)
        #expect(bench.bridge.status(at: bench.now).counters.acknowledgedEarly.legacy == 0)
    }

    @Test func aRingThatReformsHoldsNoAcknowledgementLongerThanPromised() throws {
        var bench = BridgeBench.upgrading(shortQueue: 0)
        bench.report(.operational(false), from: .totem)
        bench.report(.message(message(1, 0, [1], receipt: 1)), from: .legacy)
        bench.advance(by: .milliseconds(399))
        #expect(bench.orders(to: .legacy).isEmpty)
        bench.advance(by: .milliseconds(1))
        #expect(bench.orders(to: .legacy) == [.acknowledge(Receipt(1))])
        #expect(bench.bridge.status(at: bench.now).counters.acknowledgedEarly.legacy == 1)
        // The same sender's next message queues behind it, and both are sent first in the next ring.
        bench.report(.message(message(1, 0, [2], receipt: 2)), from: .legacy)
        bench.report(.operational(true), from: .totem)
        let orders = bench.orders(to: .totem)
        let sent = tags(orders)
        try #require(sent.count == 2)
        #expect(orders == [.send(message(1, 0, [1]), sent[0]), .send(message(1, 0, [2]), sent[1])])
        bench.report(.ordered(from: 1, sent[0]), from: .totem)
        #expect(bench.orders(to: .legacy).isEmpty)
        bench.report(.ordered(from: 1, sent[1]), from: .totem)
        #expect(bench.orders(to: .legacy) == [.acknowledge(Receipt(2))])
    }

    @Test func whatCannotBeCarriedIsRefusedCountedAndAcknowledged() {
        var bench = BridgeBench(configuration: BridgeBench.configuration(ports: [11]))
        bench.memberUp(1, on: .legacy)
        let cases: [(SideMessage, Refusal)] = [
            (message(1, 0, port: 12, receipt: 1), .unmappedPort),
            (message(1, 5, receipt: 2), .noSuchTarget),
            (message(1, 0, [UInt8](repeating: 0, count: 1481), receipt: 3), .tooLarge),
            (message(2, receipt: 4), .sourceNotMember),
            (message(99, receipt: 5), .unknownNode),
        ]
        for (message, refusal) in cases {
            _ = bench.take()
            bench.report(.message(message), from: .legacy)
            let actions = bench.take()
            #expect(
                actions.contains { if case .order(.acknowledge, on: .legacy) = $0 { true } else { false } },
                "\(refusal)"
            )
            #expect(bench.bridge.status(at: bench.now).counters.refused.legacy[refusal] == 1, "\(refusal)")
        }
    }

    @Test func aFullQueueRefuses() {
        var configuration = BridgeBench.configuration()
        configuration.limits.queueMessages = 3
        configuration.limits.shortQueue = 0
        var bench = BridgeBench(configuration: configuration)
        bench.memberUp(1, on: .legacy)
        bench.memberUp(4, on: .totem)
        _ = bench.take()
        for receipt: UInt64 in 1...5 { bench.report(.message(message(1, receipt: receipt)), from: .legacy) }
        let status = bench.bridge.status(at: bench.now)
        #expect(status.sides.totem.queues.map(\.messages) == [3])
        #expect(status.counters.refused.legacy[.queueFull] == 2)
        #expect(bench.orders(to: .legacy) == [.acknowledge(Receipt(4)), .acknowledge(Receipt(5))])
    }

    @Test func aFullStoreRefuses() {
        var configuration = BridgeBench.configuration()
        configuration.limits.queueBytes = 2500
        var bench = BridgeBench(configuration: configuration)
        for node: UInt32 in 1...3 { bench.memberUp(node, on: .legacy) }
        bench.memberUp(4, on: .totem)
        for node: UInt32 in 1...3 {
            bench.report(.message(message(node, 0, [UInt8](repeating: 1, count: 1000))), from: .legacy)
        }
        let status = bench.bridge.status(at: bench.now)
        #expect(status.counters.refused.legacy[.queueFull] == 1)
        #expect(status.sides.totem.queues.map(\.bytes) == [1000, 1000])
    }

    @Test func noMoreThanTheWindowIsUnderWay() {
        var bench = BridgeBench.upgrading()
        for index: UInt8 in 0..<10 { bench.report(.message(message(3, 0, [index])), from: .totem) }
        var payloads: [[UInt8]] = []
        var sent: [SendTag] = []
        for _ in 0..<10 {
            for order in bench.orders(to: .legacy) {
                guard case .send(let message, let tag) = order else { continue }
                payloads.append(message.payload)
                sent.append(tag)
            }
            #expect(sent.count <= 2)
            bench.report(.ordered(from: 3, sent.removeFirst()), from: .legacy)
        }
        #expect(payloads == (0..<10).map { [$0] })
    }

    @Test func aMessageBetweenNativesOfOneSideIsLeftAlone() {
        var bench = BridgeBench.upgrading()
        bench.report(.message(message(3, 4)), from: .totem)
        #expect(bench.orders(to: .legacy).isEmpty)
        #expect(bench.bridge.status(at: bench.now).counters.refused.totem.isEmpty)
        #expect(bench.bridge.status(at: bench.now).counters.withoutRecipient.totem == 1)
    }

    @Test func whatNobodyListensToIsCarriedAndCounted() {
        var bench = BridgeBench.upgrading()
        bench.report(.message(message(3)), from: .totem)
        #expect(bench.bridge.status(at: bench.now).counters.withoutListener == PerSide(legacy: 0, totem: 1))
        bench.report(.listening(node: 1, port: 11, true), from: .legacy)
        bench.report(.message(message(3)), from: .totem)
        bench.report(.message(message(3, 1)), from: .totem)
        #expect(bench.bridge.status(at: bench.now).counters.withoutListener == PerSide(legacy: 0, totem: 1))
        bench.report(.message(message(3, 2)), from: .totem)
        #expect(bench.bridge.status(at: bench.now).counters.withoutListener == PerSide(legacy: 0, totem: 2))
    }

    @Test func theLastMessagesOfANodeThatLeavesArriveBeforeItsProxyGoes() {
        var bench = BridgeBench.upgrading()
        for index: UInt8 in 0..<4 { bench.report(.message(message(3, 0, [index])), from: .totem) }
        bench.report(.memberDown(3, .left), from: .totem)
        var delivered: [[UInt8]] = []
        var pending = bench.orders(to: .legacy)
        while !pending.isEmpty {
            var next: [SideOrder] = []
            for order in pending {
                switch order {
                case .send(let message, let tag):
                    delivered.append(message.payload)
                    bench.report(.ordered(from: 3, tag), from: .legacy)
                case .withdraw(3, let departure):
                    #expect(departure == .left)
                    #expect(delivered.count == 4)
                default: Issue.record("unexpected \(order)")
                }
                next += bench.orders(to: .legacy)
            }
            pending = next
        }
        #expect(delivered.count == 4)
        #expect(bench.phase(3, on: .legacy) == .leaving)
    }

    @Test func aQueueThatCannotDrainIsGivenUpAndCounted() {
        var bench = BridgeBench.upgrading()
        bench.report(.operational(false), from: .totem)
        bench.report(.message(message(1, receipt: 1)), from: .legacy)
        bench.report(.memberDown(1, .left), from: .legacy)
        #expect(bench.phase(1, on: .totem) == .draining)
        bench.advance(by: .seconds(15))
        #expect(bench.phase(1, on: .totem) == .leaving)
        #expect(bench.bridge.status(at: bench.now).counters.refused.legacy[.senderGone] == 1)
    }

    @Test func whatWasUnderWayWhenAProxyWasLostIsNotRepeated() throws {
        var bench = BridgeBench.upgrading()
        for index: UInt8 in 0..<5 { bench.report(.message(message(3, 0, [index])), from: .totem) }
        #expect(tags(bench.orders(to: .legacy)).count == 2)
        bench.report(.proxy(3, .gone(.expelled("no response"))), from: .legacy)
        #expect(bench.bridge.status(at: bench.now).counters.refused.totem[.proxyLost] == 2)
        bench.advance(by: .seconds(11))
        bench.join(3, on: .legacy)
        let payloads = bench.orders(to: .legacy).compactMap { order -> [UInt8]? in
            if case .send(let message, _) = order { message.payload } else { nil }
        }
        #expect(payloads == [[2], [3]])
    }

    @Test func aGapIsAnnouncedInItsPlace() throws {
        var bench = BridgeBench.upgrading()
        bench.report(.listening(node: 1, port: 11, true), from: .legacy)
        bench.report(.message(message(3)), from: .totem)
        for _ in 0..<3 { bench.report(.missed(node: 3, target: 0, port: 11), from: .totem) }
        bench.report(.message(message(3, 0, [2])), from: .totem)
        #expect(bench.orders(to: .legacy) == [.send(message(3), SendTag(1))])
        bench.report(.ordered(from: 3, SendTag(1)), from: .legacy)
        let announcement: [SideOrder] = [.hidePorts([11], proxy: 3), .hidePorts([], proxy: 3)]
        #expect(bench.orders(to: .legacy) == announcement + [.send(message(3, 0, [2]), SendTag(2))])
        #expect(bench.bridge.status(at: bench.now).counters.gaps == PerSide(legacy: 0, totem: 1))
    }

    @Test func aCloseFollowsTheMessagesAndEndsTheAdviceToRestart() {
        var bench = BridgeBench.upgrading()
        bench.report(.listening(node: 1, port: 11, true), from: .legacy)
        bench.report(.listening(node: 3, port: 11, true), from: .totem)
        bench.report(.interrupted(3), from: .totem)
        #expect(bench.bridge.status(at: bench.now).sides.totem.interruptedPorts == [3: [11]])
        _ = bench.take()
        bench.report(.message(message(3)), from: .totem)
        bench.report(.listening(node: 3, port: 11, false), from: .totem)
        #expect(bench.orders(to: .legacy) == [.send(message(3), SendTag(1))])
        bench.report(.ordered(from: 3, SendTag(1)), from: .legacy)
        #expect(bench.orders(to: .legacy) == [.closePort(11, proxy: 3)])
        #expect(bench.bridge.status(at: bench.now).sides.totem.interruptedPorts == [3: []])
    }

    @Test func whatWaitsForASurveyOfABrokenRingIsBounded() {
        var configuration = BridgeBench.configuration()
        configuration.traits.totem.announcesListeners = true
        configuration.limits.queueMessages = 3
        var bench = BridgeBench(configuration: configuration)
        bench.memberUp(1, on: .legacy)
        bench.memberUp(4, on: .totem)
        for _ in 1...4 { bench.report(.message(message(1)), from: .legacy) }
        let counters = bench.bridge.status(at: bench.now).counters
        #expect(counters.withoutListener.legacy == 3 && counters.gaps.legacy == 1)
        _ = bench.take()
        let query = ListenerQuery(node: 4, port: 11, tag: 1)
        bench.report(.query(query), from: .legacy)
        bench.advance(by: .seconds(2))
        #expect(bench.orders(to: .legacy).isEmpty)
        bench.advance(by: .seconds(2))
        #expect(bench.orders(to: .legacy) == [.answer(query, false)])
    }

    @Test func aDoubtThatIsDismissedOnlyDelays() {
        var bench = BridgeBench.upgrading()
        bench.report(.possiblyInterrupted(1), from: .legacy)
        bench.report(.message(message(1)), from: .legacy)
        #expect(bench.orders(to: .totem).isEmpty)
        bench.report(.uninterrupted(1), from: .legacy)
        #expect(bench.orders(to: .totem) == [.send(message(1), SendTag(1))])
        #expect(bench.bridge.status(at: bench.now).counters.gaps == PerSide(both: 0))
    }

    @Test(arguments: [false, true]) func aTargetThatReturnsForABacklogMissesNothingOfIt(returns: Bool) {
        var bench = BridgeBench.upgrading()
        bench.report(.operational(false), from: .legacy)
        bench.report(.message(message(3)), from: .totem)
        bench.report(.memberDown(1, .died), from: .legacy)
        bench.report(.message(message(3, 1)), from: .totem)
        if returns { bench.memberUp(1, on: .legacy) }
        bench.report(.operational(true), from: .legacy)
        #expect(tags(bench.orders(to: .legacy)).count == (returns ? 2 : 1))
        #expect(bench.bridge.status(at: bench.now).counters.refused.totem[.noSuchTarget] == (returns ? nil : 1))
    }

    @Test func aTargetThatGoesWhileItsMessageWaitsIsRefused() {
        var bench = BridgeBench.upgrading()
        bench.report(.operational(false), from: .legacy)
        bench.report(.message(message(3, 1)), from: .totem)
        bench.report(.memberDown(1, .died), from: .legacy)
        bench.report(.operational(true), from: .legacy)
        #expect(tags(bench.orders(to: .legacy)).isEmpty)
        #expect(bench.bridge.status(at: bench.now).counters.refused.totem[.noSuchTarget] == 1)
    }
}
