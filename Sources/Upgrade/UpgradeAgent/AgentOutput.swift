import Glibc
import Reporting
import UpgradeDriver

/// Finds the agent's messages in a node's standard output, which also has whatever login scripts print.
public struct AgentOutput {
    /// A line that the launcher script prints before the agent runs.
    package enum Notice: String, CaseIterable {
        /// The node lacks this build's package. Its architecture follows.
        case missing = "ringbridge-missing"
        /// The node runs cman, so its kernel is too old for the agent.
        case cman = "ringbridge-cman"
        case send = "ringbridge-send"
        case ready = "ringbridge-ready"
        case refused = "ringbridge-refused"
        /// A path follows that a user other than root can replace.
        case untrusted = "ringbridge-untrusted"
    }

    package enum Message {
        case response(AgentProtocol.Response)
        case notice(Notice, String)
    }

    /// How many bytes of other output may precede a message.
    package static let noiseLimit = 1 << 20
    /// A node sends one message and then waits, so more than a few mean that it is not our agent.
    private static let messageLimit = 4

    private static let activityLimit = 200

    /// The command that the node has last named, until its reply.
    package private(set) var activity: String?
    var lineLimit = AgentProtocol.lineLimit
    private var line: [UInt8] = []
    private var noise = 0
    private var messages: [Message] = []

    public init() {}

    /// Throws if the output is malformed or exceeds a limit.
    public mutating func append(_ bytes: UnsafeRawBufferPointer) throws {
        var rest = bytes
        while let start = rest.baseAddress, !rest.isEmpty {
            let end = memchr(start, Int32(UInt8(ascii: "\n")), rest.count).map { start.distance(to: $0) }
            line += UnsafeRawBufferPointer(rebasing: rest[..<(end ?? rest.count)])
            try checkLimits()
            guard let end else { return }
            try endLine()
            rest = UnsafeRawBufferPointer(rebasing: rest[(end + 1)...])
        }
    }

    package mutating func next() -> Message? { messages.isEmpty ? nil : messages.removeFirst() }

    private var isReply: Bool { line.starts(with: AgentProtocol.marker.utf8) }

    private func checkLimits() throws(DriverFinding) {
        guard line.count <= lineLimit else { throw DriverFinding(.stepFailed, "its reply exceeds \(lineLimit) bytes") }
        guard isReply || noise + line.count <= Self.noiseLimit, messages.count <= Self.messageLimit else {
            throw DriverFinding(.stepFailed, "it keeps printing instead of replying: check the user's login scripts")
        }
    }

    private mutating func endLine() throws(DriverFinding) {
        defer { line = [] }
        if isReply {
            let json = line.dropFirst(AgentProtocol.marker.utf8.count)
            guard let response = try? JSON.read(AgentProtocol.Response.self, from: json) else {
                throw DriverFinding(.stepFailed, "its reply is malformed: check that it runs this build of Ringbridge")
            }
            messages.append(.response(response))
            noise = 0
            activity = nil
        } else if line.starts(with: AgentProtocol.activityMarker.utf8) {
            let text = line.dropFirst(AgentProtocol.activityMarker.utf8.count).prefix(Self.activityLimit)
            activity = String(decoding: text, as: UTF8.self)
        } else if let notice = Notice.allCases.first(where: { line.starts(with: $0.rawValue.utf8) }) {
            let detail = line.dropFirst(notice.rawValue.utf8.count + 1).prefix(Int(PATH_MAX))
            messages.append(.notice(notice, String(decoding: detail, as: UTF8.self)))
        } else {
            noise += line.count + 1
        }
    }
}
