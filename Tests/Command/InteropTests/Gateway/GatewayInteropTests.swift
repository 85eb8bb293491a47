import Foundation
import LaboratorySupport
import TestSupport
import Testing

@Suite(.slow, Lanes(2), .enabled(if: Requirements.missing == nil, Comment(rawValue: Requirements.missing ?? "")))
struct GatewayInteropTests {
    private typealias Clients = [[(client: CPGClient, process: TestProcess)]]

    private static let burst = 100

    /// Every client sends a burst, tagged with `round` and its place.
    private func send(_ round: String, from clients: Clients) throws {
        for (index, each) in clients.joined().enumerated() {
            try each.client.burst(Self.burst, prefix: Array("\(round)\(index)".utf8), to: "orders")
        }
    }

    /// Every client receives every burst of `rounds` once, unchanged and in order.
    private func expect(_ rounds: [String], at clients: Clients, header: Int = 0) throws {
        for (client, _) in clients.joined() {
            _ = waitUntil { client.deliveries.count >= 4 * Self.burst * rounds.count }
            let texts = client.deliveries.map {
                String(decoding: $0.payload.dropFirst($0.node > 2 ? header : 0), as: UTF8.self)
            }
            try #require(texts.count == 4 * Self.burst * rounds.count)
            for sender in 0..<4 {
                let expected = rounds.flatMap { round in (1...Self.burst).map { "\(round)\(sender)-\($0)" } }
                #expect(texts.filter { $0.dropFirst().hasPrefix("\(sender)") } == expected)
            }
        }
    }

    /// Runs `fault`, after which every client must see the gateway's process change.
    private func expectAnnouncement(at clients: Clients, _ fault: () throws -> Void) throws {
        func members(_ process: TestProcess) -> String? { process.lines.last { $0.hasPrefix("MEMBERS orders ") } }
        let before = clients.joined().map { members($0.process) }
        try fault()
        #expect(waitUntil { zip(clients.joined(), before).allSatisfy { members($0.process) != $1 } })
    }

    @Test func twoSitesSurviveDelayCutsAndKills() throws {
        let sites = try GatewaySites(gateways: 1)
        let (clients, bulk) = (try sites.clients(in: "orders"), try sites.clients(in: "bulk", ignoring: "^DELIVER"))
        let hosts = try (0...1).map { try sites.addGatewayHost(node: 3, in: [$0]) }
        try sites.layCable(between: hosts)
        func start(_ ring: Int) throws -> GatewaySites.Gateway {
            try sites.startGateway(on: hosts[ring], node: 3, in: [ring], "queueMiB: 2")
        }
        var (east, west) = (try start(0), try start(1))
        for gateway in [east, west] { try gateway.waitUntilConnected() }
        try east.wait(for: "far ring") { $0.sides[0].far?.members == [1, 2, 3] && $0.sides[0].roundTrip ?? 0 >= 0.1 }
        let rings = try sites.daemons.map { try $0[0].quorum() }

        try send("a", from: clients)
        try sites.setCut(true)
        try send("b", from: clients)
        for gateway in [east, west] { try gateway.wait(for: "timeout") { $0.sides[0].far == nil } }
        try sites.setCut(false)
        try expect(["a", "b"], at: clients)
        for gateway in [east, west] {
            try gateway.wait(for: "lossless status") {
                $0.sides[0].delivered == 4 * Self.burst && $0.sides[0].dropped == 0
            }
        }

        try expectAnnouncement(at: clients) {
            try sites.setCut(true)
            try bulk[0][0].process.write("load bulk 40 65000 x")
            try east.wait(for: "overflow") { $0.sides[0].dropped == 8 }
            try sites.setCut(false)
            try west.wait(for: "gap") {
                $0.sides[0].incomingGaps["overflow"] == 1 && $0.sides[0].delivered == 4 * Self.burst + 32
            }
        }
        #expect(try sites.daemons.map { try $0[0].quorum() } == rings)

        try expectAnnouncement(at: clients) {
            east.process.killAndWait()
            try sites.wait(for: sites.daemons[0][0]) { $0.votes == [1: 1, 2: 1] && $0.isQuorate }
            east = try start(0)
            try east.waitUntilConnected()
            try west.wait(for: "gap") { $0.sides[0].outgoingGaps["restart"] == 1 }
        }
        try send("c", from: clients)
        try expect(["a", "b", "c"], at: clients)
        #expect(try sites.daemons[1][0].quorum() == rings[1])

        // During a clean restart, the remote ring's messages wait in its gateway's queue.
        east.process.stop(within: 60)
        try clients[1][0].client.burst(Self.burst, prefix: Array("d".utf8), to: "orders")
        try west.wait(for: "queue") { $0.sides[0].queued >= Self.burst }
        east = try start(0)
        #expect(waitUntil { clients[0].allSatisfy { $0.client.deliveries.count == 13 * Self.burst } })
        try west.wait(for: "lossless restart") { $0.sides[0].queued == 0 && $0.sides[0].outgoingGaps["restart"] == 1 }

        // two_node still holds for a survivor and the gateway.
        sites.daemons[0][1].stop()
        try sites.wait(for: sites.daemons[0][0]) { $0.votes == [1: 1, 3: 0] && $0.isQuorate }
        // The gateway was quorate a moment ago, but must not release the survivor from wait_for_all after a restart.
        try sites.restart(1, in: 0)
        try sites.wait(for: sites.daemons[0][0]) { $0.votes == [1: 1, 3: 0] }
        #expect(try !sites.daemons[0][0].quorum().isQuorate)
        west.process.stop(within: 60)
    }

    @Test func oneProcessJoinsTwoRingsAndASecondIsRefused() throws {
        let sites = try GatewaySites(gateways: 2)
        let clients = try sites.clients(in: "orders")
        let first = try sites.startGateway(
            on: sites.addGatewayHost(node: 4, in: [0, 1]),
            node: 4,
            in: [0, 1],
            "header: true"
        )
        try first.waitUntilConnected()
        let second = try sites.startGateway(on: sites.addGatewayHost(node: 3, in: [0, 1]), node: 3, in: [0, 1], "")
        try send("a", from: clients)
        #expect(waitUntil { second.process.errorLines.contains { $0.contains("node 4 already carries group") } })
        try expect(["a"], at: clients, header: 12)
        let original = try #require(clients[0][0].client.deliveries.first { $0.node == 2 })
        let copy = try #require(
            clients[1][0].client.deliveries.first { $0.payload.dropFirst(12).elementsEqual(original.payload) }
        )
        #expect(
            copy.payload.prefix(12).elementsEqual(
                "RBGW".utf8 + [2, 0, 0, 0] + withUnsafeBytes(of: original.process.littleEndian, Array.init)
            )
        )

        _ = try sites.clients(in: "crmd")
        #expect(waitUntil { first.process.errorLines.contains { $0.contains("Pacemaker runs on node") } })
    }

    /// A measurement, not a check (docs/internals/benchmarks.md#the-gateway).
    @Test(.enabled(if: ProcessInfo.processInfo.environment["RINGBRIDGE_GATEWAY_SPEED"] != nil)) func speed() throws {
        let (sites, count) = (try GatewaySites(gateways: 1, pinsSites: true), 100_000)
        let hosts = try (0...1).map { try sites.addGatewayHost(node: 3, in: [$0]) }
        try sites.layCable(between: hosts)
        let gateways = try (0...1).map { try sites.startGateway(on: hosts[$0], node: 3, in: [$0], "queueMiB: 128") }
        for gateway in gateways { try gateway.waitUntilConnected() }
        /// Messages per second, from the only sender on node 1 of `source` until the only receiver, on node 2 of
        /// `target`, has the last.
        func rate(_ group: String, from source: Int, to target: Int) throws -> Int {
            let clients = try sites.clients(in: group, ignoring: "^DIGEST .* 1024 ")
            let (sender, receiver) = (clients[source][0].process, clients[target][1].process)
            for (_, process) in clients.joined() {
                try process.write(process === sender || process === receiver ? "digest" : "quit")
            }
            let start = ContinuousClock.now
            try sender.write("measure \(group) \(count) 1024\nsend \(group) 00")
            try #require(waitUntil(within: 300) { receiver.lines.contains { $0.hasPrefix("DIGEST") } })
            let seconds = (ContinuousClock.now - start) / .seconds(1)
            for process in [sender, receiver] { try process.write("quit") }
            return Int(Double(count) / seconds)
        }
        let alone = try (0...1).map { try rate("local", from: $0, to: $0) }
        let carried = try (0...1).map { try rate("bulk", from: $0, to: 1 - $0) }
        print("messages/s: within each ring \(alone), through the gateways from each ring \(carried)")
        for gateway in gateways {
            try gateway.wait(for: "lossless status") { $0.sides[0].delivered == count + 1 }
            let memory = try String(contentsOfFile: "/proc/\(gateway.process.identifier ?? 0)/status", encoding: .utf8)
            print(memory.split(separator: "\n").filter { $0.hasPrefix("VmHWM") }.joined())
        }
    }
}
