import Foundation
import LaboratorySupport

/// A legacy member, a process of `ringbridge node`, on a host of the laboratory.
final class LegacyMember: Sendable {
    /// A user message that it received.
    struct Message: Hashable, CustomStringConvertible {
        var source: UInt32
        var port: UInt8
        var text: String

        var description: String { "\(source):\(port) \(text)" }
    }

    /// One line of the member's output.
    private struct Event: Decodable {
        struct Member: Decodable {
            var id: UInt32
        }

        var event: String
        var from: UInt32?
        var port: UInt8?
        var text: String?
        var quorate: Bool?
        var members: [Member]?
        var reason: String?
    }

    /// Its node id.
    let node: UInt32

    private let child: TestProcess
    private let reading = Reading { line in try? JSONDecoder().decode(Event.self, from: Data(line.utf8)) }

    /// Starts a member that listens on `ports`.
    init(
        node: UInt32,
        in testbed: Testbed,
        on host: Testbed.Host,
        address: String,
        expectedVotes: Int,
        timers: String,
        ports: [UInt8]
    ) throws {
        self.node = node
        let file = testbed.folder + "/legacy\(node).yaml"
        let configuration = """
            protocol: cman
            cluster: \(MixedCluster.name)
            name: node\(node)
            id: \(node)
            votes: 1
            expectedVotes: \(expectedVotes)
            address: \(address)
            timers: \(timers)
            """
        try configuration.write(toFile: file, atomically: true, encoding: .utf8)
        child = try host.start("legacy member \(node)", [Ringbridge.program, "node", "--config", file, "--json"])
        for port in ports { try child.write("listen \(port)") }
    }

    private var events: [Event] { reading.entries(of: child) }

    /// The ids in its current membership.
    func members() throws -> Set<UInt32> {
        let before = events.count
        try child.write("members")
        var answer: Set<UInt32> = []
        _ = waitUntil {
            guard let event = events.dropFirst(before).first(where: { $0.event == "members" }) else {
                return !child.isRunning
            }
            answer = Set(event.members?.map(\.id) ?? [])
            return true
        }
        return answer
    }

    /// Whether its last quorum event was quorate.
    var isQuorate: Bool { events.last { $0.event == "quorum" }?.quorate ?? false }

    /// The messages received, in order.
    var messages: [Message] {
        events.compactMap { event in
            guard event.event == "message", let source = event.from, let port = event.port, let text = event.text else {
                return nil
            }
            return Message(source: source, port: port, text: text)
        }
    }

    /// The reason why it left the cluster, if it has.
    var departure: String? { events.last { $0.event == "left" }?.reason }

    /// Errors and refusals that it reported.
    var complaints: [String] { events.filter { $0.event == "error" }.compactMap(\.text) }

    /// Sends a text to all (0) or to one node.
    func send(_ text: String, port: UInt8, to node: UInt32 = 0) throws {
        try child.write("send \(port) \(node == 0 ? "all" : String(node)) \(text)")
    }

    /// Sends `count` messages, each `prefix` and the text `-<number>`, from 1 on.
    func burst(_ count: Int, prefix: String, port: UInt8, to node: UInt32 = 0) throws {
        try child.write("burst \(count) \(port) \(node == 0 ? "all" : String(node)) \(prefix)")
    }

    /// Leaves cleanly and exits.
    func leave() throws {
        try child.write("quit")
        _ = waitUntil { !child.isRunning }
        child.killAndWait()
    }

    /// kill -9.
    func kill() { child.killAndWait() }

    /// SIGTERM, at the end of a test.
    func stop() { child.stop() }

    /// The end of its output, for messages about failures.
    var tail: String { (child.lines.suffix(15) + child.errorLines.suffix(15)).joined(separator: "\n") }
}
