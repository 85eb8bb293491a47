import EngineKit
import TotemNode

/// The messages and configurations that each process of a ring sent and delivered, in its own order.
public struct RingHistory: Sendable {
    /// An event or action of a process.
    public enum Fact: Sendable, Hashable {
        /// It handed this message to its processor.
        case sent(MessageLabel)
        /// A message was delivered to it.
        case delivered(MessageLabel)
        /// Something was delivered that no process sent in this form.
        case deliveredDamaged(from: UInt32)
        /// A transitional or regular configuration was delivered to it.
        case configuration(TotemMembership)
        /// Information for the trace only.
        case state(String)
    }

    /// A fact and when it happened.
    public struct Record: Sendable, Hashable {
        public var time: Instant
        public var fact: Fact
    }

    /// Every process with what it saw.
    public private(set) var records: [ProcessID: [Record]] = [:]
    /// Node id of each host.
    public let nodeIDs: [UInt32]
    /// The possible token orders of the node ids. During an upgrade there are two, and the node that originates a ring
    /// decides.
    public let ringOrders: [[UInt32]]
    /// Processes that ended, by a crash or by leaving.
    public private(set) var ended: Set<ProcessID> = []

    /// A history of hosts with these node ids; without `ringOrder` the token passes them by id.
    public init(nodeIDs: [UInt32], ringOrder: [UInt32]? = nil) {
        self.init(nodeIDs: nodeIDs, ringOrders: [ringOrder ?? nodeIDs.sorted()])
    }

    /// A history of hosts with these node ids, whose token passes them in any of these orders.
    public init(nodeIDs: [UInt32], ringOrders: [[UInt32]]) {
        self.nodeIDs = nodeIDs
        self.ringOrders = ringOrders
    }

    /// The first of the orders.
    public var ringOrder: [UInt32] { ringOrders.first ?? [] }

    /// The processes, in order.
    public var processes: [ProcessID] { records.keys.sorted() }

    /// Adds a fact.
    public mutating func add(_ fact: Fact, of process: ProcessID, at time: Instant) {
        records[process, default: []].append(Record(time: time, fact: fact))
    }

    /// Notes that a process ended.
    public mutating func end(_ process: ProcessID) {
        ended.insert(process)
    }
}

extension RingHistory {
    /// Everything, in order of time, one line each.
    public var trace: [String] {
        records.flatMap { process, list in list.enumerated().map { (process, $0.offset, $0.element) } }
            .sorted { ($0.2.time, $0.0, $0.1) < ($1.2.time, $1.0, $1.1) }
            .map { process, _, record in "\(record.time.seconds) process \(process) \(record.fact)" }
    }
}

extension RingHistory.Fact: CustomStringConvertible {
    public var description: String {
        switch self {
        case .sent(let label): "sends \(label)"
        case .delivered(let label): "gets \(label)"
        case .deliveredDamaged(let node): "gets a damaged message of node \(node)"
        case .configuration(let configuration):
            "\(configuration.isTransitional ? "transitional" : "regular") \(configuration.ring) "
                + "\(configuration.members)"
                + " joined \(configuration.joined) left \(configuration.left)"
        case .state(let text): text
        }
    }
}
