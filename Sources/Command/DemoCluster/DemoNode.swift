import LinuxRuntime
import NodeProgram

/// A `ringbridge node` process of the demonstration.
final class DemoNode {
    /// The node's corosync version, or the side of the bridge on which it is a native member.
    enum Side: String {
        case legacy
        case totem
        case corosync2 = "corosync 2"
        case corosync3 = "corosync 3"
    }

    /// A message that it received.
    struct Message: Equatable {
        var source: Int
        var target: Int
        var text: String
    }

    /// The node's view of its cluster.
    struct View: Equatable {
        var members: [Int]
        var isQuorate: Bool
        var votes: Int
        var needed: Int
    }

    let id: Int
    let side: Side
    private let client: NodeClient
    private let files: DemoFiles
    private var seen = 0
    private var quorum: [String: String] = [:]
    private var members: [Int] = []
    private var answers = 0

    /// The messages received so far, in order.
    private(set) var messages: [Message] = []
    /// The number of its own messages that were confirmed as delivered (legacy) or passed to the ring.
    private(set) var confirmed = 0
    /// The ring members in the CPG group of the messages' port.
    private(set) var listeners: [Int] = []
    /// Whether the node has reported that it left.
    private(set) var hasLeft = false

    init(_ id: Int, _ side: Side, executable: String, files: DemoFiles) throws {
        self.id = id
        self.side = side
        self.files = files
        client = try NodeClient(
            executable: executable,
            arguments: files.arguments(of: id, side),
            log: files.path(DemoFiles.name("log", of: id, side))
        )
    }

    /// `node3 (legacy)`.
    var title: String { "node\(id) (\(side.rawValue))" }

    /// Nil while the process runs.
    var exitStatus: Int32? { client.process.exitStatus() }

    /// Whether a `listen` has taken effect. cman binds a port at once, but joining a CPG group takes a message.
    var isListening: Bool { side == .legacy || (side == .totem && files.ring.hasCman) || listeners.contains(id) }

    /// Changes whenever the node reports something new.
    var progress: [Int] { [messages.count, confirmed, listeners.count, hasLeft ? 1 : 0] + members }

    func send(_ command: String) { client.send(command) }

    /// Sends SIGKILL.
    func kill() { client.process.send(signal: 9) }

    /// Processes the node's output since the last call.
    func poll() {
        client.poll()
        for line in client.lines[seen...] { parse(line) }
        seen = client.lines.count
    }

    /// The members it lists and its quorum; nil until it has answered the last `ask`.
    var view: View? {
        guard answers > 0 else { return nil }
        return View(
            members: members,
            isQuorate: quorum["quorate"] == "yes",
            votes: quorum["votes"].flatMap { Int($0) } ?? 0,
            needed: quorum["needed"].flatMap { Int($0) } ?? 0
        )
    }

    /// Requests the members and the quorum again.
    func ask() {
        answers = 0
        send("quorum")
        send("members")
    }

    /// Saves the node's output in the demonstration's directory.
    func saveEvents() throws {
        try files.write(DemoFiles.name("events", of: id, side), client.lines.joined(separator: "\n") + "\n")
    }

    private func parse(_ line: String) {
        var fields: [String: String] = [:]
        // The demonstration's own texts contain no spaces.
        for word in line.split(separator: " ").dropFirst() {
            guard let separator = word.firstIndex(of: "=") else { continue }
            fields[String(word[..<separator])] = String(word[word.index(after: separator)...])
        }
        switch line.split(separator: " ").first {
        case "message":
            guard let source = fields["from"].flatMap({ Int($0) }), let text = fields["text"] else { return }
            messages.append(Message(source: source, target: fields["to"].flatMap { Int($0) } ?? 0, text: text))
        case "sent": confirmed += 1
        case "quorum": quorum = fields
        case "members":
            members = (fields["members"] ?? "").split(separator: ",").compactMap {
                $0.split(separator: ":").first.flatMap { Int($0) }
            }
            answers += 1
        case "group" where fields["group"] == "cman.\(DemoTraffic.port)":
            listeners = (fields["nodes"] ?? "").split(separator: ",").compactMap { Int($0) }
        case "left": hasLeft = true
        default: break
        }
    }
}
