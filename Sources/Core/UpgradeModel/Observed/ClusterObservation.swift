import EngineKit

/// The result of querying a daemon.
public enum Observed<Value: Codable & Sendable & Equatable>: Sendable, Equatable {
    case running(Value)
    /// It does not run on this node.
    case absent
    /// The query failed for this reason. That never counts as healthy.
    case unknown(String)

    /// The case without its value, as JSON and metrics name it.
    public enum State: String, Codable, CaseIterable {
        case running, absent, unknown
    }

    public var state: State {
        switch self {
        case .running: .running
        case .absent: .absent
        case .unknown: .unknown
        }
    }

    public var value: Value? { if case .running(let value) = self { value } else { nil } }

    public var reason: String? { if case .unknown(let reason) = self { reason } else { nil } }
}

extension Observed: Codable {
    private struct Fields: Codable {
        var state: State
        var value: Value?
        var reason: String?
    }

    public init(from decoder: any Decoder) throws {
        let fields = try Fields(from: decoder)
        if let value = fields.value {
            self = .running(value)
        } else {
            self = fields.state == .absent ? .absent : .unknown(fields.reason ?? "")
        }
    }

    public func encode(to encoder: any Encoder) throws {
        try Fields(state: state, value: value, reason: reason).encode(to: encoder)
    }
}

/// A snapshot of the cluster as one node's daemons report it.
public struct ClusterObservation: Codable, Sendable, Equatable {
    public var corosync: Observed<CorosyncState>
    public var pacemaker: Observed<PacemakerState>
    /// The process id of sbd.
    public var sbd: Observed<Int32>
    public var dlm: Observed<[Lockspace]>

    /// The age at which an observation expires.
    package static let lifetime = Interval.seconds(15)

    public init(
        corosync: Observed<CorosyncState>,
        pacemaker: Observed<PacemakerState> = .absent,
        sbd: Observed<Int32> = .absent,
        dlm: Observed<[Lockspace]> = .absent
    ) {
        self.corosync = corosync
        self.pacemaker = pacemaker
        self.sbd = sbd
        self.dlm = dlm
    }
}

/// A lockspace of the DLM that this node has joined.
public struct Lockspace: Codable, Sendable, Equatable {
    public var name: String
    /// Whether locking is suspended for a membership change.
    public var isRecovering: Bool

    package init(name: String, isRecovering: Bool) {
        self.name = name
        self.isRecovering = isRecovering
    }
}
