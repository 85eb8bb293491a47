import EngineKit

/// The state of one proxy on one side.
struct Proxy: Sendable {
    enum State: Sendable, Hashable {
        case acquiring
        case joining
        case member
        case draining(Departure, until: Instant)
        case leaving(until: Instant)
        case waiting(until: Instant)
    }

    var state: State
    var holdsAddress = false
    var failures = 0
    var lastLoss: ProxyLoss?
    var addressHolder: String?
    /// After a double identity: no attempt before this.
    var notBefore: Instant?
    /// The ports that its side was last ordered to hide.
    var hiddenPorts: Set<UInt8> = []
    /// The votes that its side was last ordered to give it.
    var votes: UInt32 = 0

    var phase: ProxyPhase {
        switch state {
        case .acquiring: .acquiring
        case .joining: .joining
        case .member: .member
        case .draining: .draining
        case .leaving: .leaving
        case .waiting: .waiting
        }
    }

    /// When the current state times out.
    var deadline: Instant? {
        switch state {
        case .acquiring, .joining, .member: nil
        case .draining(_, let until), .leaving(let until), .waiting(let until): until
        }
    }

    /// Whether it can send.
    var isMember: Bool {
        switch state {
        case .member, .draining: true
        case .acquiring, .joining, .leaving, .waiting: false
        }
    }
}
