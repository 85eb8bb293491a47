/// A CPG client that is a member of one group. The messages are those of `include/corosync/ipc_cpg.h`, which are the
/// same in corosync 2 and 3.
final class CPGConnection {
    private enum Request: UInt32 {
        case join = 0
        case leave = 1
        case multicast = 2
        case partialMulticast = 12

        var call: String {
            switch self {
            case .join: "cpg_join"
            case .leave: "cpg_leave"
            case .multicast, .partialMulticast: "cpg_mcast_joined"
            }
        }
    }

    static let group = "compat"

    static let nameLength = 128
    private static let agreedOrder: UInt32 = 2
    private static let partLength = 3000

    private(set) var state: CPGGroup
    private let connection: QBConnection
    private let name: [UInt8]
    private var unsent: ArraySlice<(id: Request, body: [UInt8])> = []
    /// The daemon answers joins, leaves and parts, and may ask for them again. It does not answer whole messages.
    private var unanswered: (id: Request, body: [UInt8])?

    /// Connects to the daemon of the host whose init process is `host`, and asks to join the group as the process
    /// `process`. Nil if the daemon does not accept clients yet.
    init?(host: Int32, process: UInt32, group: String = CPGConnection.group) throws(RunFailure) {
        guard let connection = try QBConnection(service: "cpg", host: host) else { return nil }
        self.connection = connection
        state = CPGGroup(ownProcess: process)
        name = [UInt8](aligned: [UInt32(group.utf8.count)]) + [UInt8](text: group, length: Self.nameLength)
        join()
    }

    func join() { unsent.append((.join, name + [UInt8](aligned: [state.ownProcess, 0]))) }

    /// Queues `cpg_leave` behind the messages.
    func leave() { unsent.append((.leave, name + [UInt8](aligned: [state.ownProcess]))) }

    /// Queues messages for the group.
    func send(_ load: Load, inParts: Bool) {
        for content in load.contents {
            // These requests begin with a response header, whose error field is unused.
            let head = [UInt8](aligned: [0, Self.agreedOrder, UInt32(content.count)])
            guard inParts, content.count > Self.partLength else {
                unsent.append((.multicast, head + content))
                continue
            }
            for start in stride(from: 0, to: content.count, by: Self.partLength) {
                let part = content[start...].prefix(Self.partLength)
                let type = CPGGroup.Part(part.indices, of: content.count)
                unsent.append((.partialMulticast, head + [UInt8](aligned: [UInt32(part.count), type.rawValue]) + part))
            }
        }
    }

    /// Passes queued requests to the daemon, and returns what it has delivered. Never waits.
    func poll() throws(RunFailure) -> [DeliveryLog.Entry] {
        while let response = try connection.nextResponse() {
            guard response.isSuccess || response.asksToRetry else {
                let call = (unanswered?.id ?? .multicast).call
                throw RunFailure(.failed, "\(call) fails with error \(response.error)")
            }
            if response.asksToRetry, let unanswered { unsent.insert(unanswered, at: unsent.startIndex) }
            unanswered = nil
        }
        while unanswered == nil, let next = unsent.first, connection.send(id: next.id.rawValue, body: next.body) {
            unsent.removeFirst()
            if next.id != .multicast { unanswered = next }
        }
        var entries: [DeliveryLog.Entry] = []
        while let event = try connection.nextEvent() {
            if let entry = try state.read(event) { entries.append(entry) }
        }
        return entries
    }
}
