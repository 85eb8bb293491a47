import EngineKit
import TotemWire
import WireFormat

/// The redundant ring protocol of openais 0.80 and corosync 1 and 2 (docs/protocol/totem-redundant-ring.md). It sits
/// between one processor and its networks, and decides which networks carry a packet, which incoming copies the
/// processor sees, and which networks are faulty.
///
/// It works on plaintext: security envelopes are added and removed below it. The caller asks `interfaces(for:)` for
/// every packet that the processor sends. It passes every incoming packet to `receive` first, then to the processor if
/// it passes up, and then calls `monitor`. The daemons check for faults after the processor has handled a packet, so
/// its answer still uses a network that is about to be marked faulty.
///
/// Harmful behaviour of the daemons that is not visible on the wire (docs/protocol/totem-redundant-ring.md#known-bugs)
/// is left out: a network's test is never started twice (corosync 1 starts one for every expired token); the problem
/// counters are still decremented after a fault (the daemons stop); a processor with two faulty networks keeps sending
/// (openais does not). Passive replication in the daemons is meant to hold back a token while messages are missing, but
/// its check always finds none missing, so a token is never held back there, nor here.
public struct RedundantRing: Sendable {
    public typealias Output = Effects<RingDestination, RedundantRingEvent>

    /// The state of one network.
    struct Network: Sendable {
        var isFaulty = false
        /// Tokens and multicasts that came over it, own multicasts included, since faults were forgotten (passive).
        var tokensReceived: UInt64 = 0
        var multicastsReceived: UInt64 = 0
        /// Whether the last token has come over it (active).
        var hasLastToken = false
        /// Tokens that it missed lately (active).
        var problemCount = 0

        mutating func received(_ isToken: Bool) {
            if isToken { tokensReceived += 1 } else { multicastsReceived += 1 }
        }

        func count(ofTokens: Bool) -> UInt64 { ofTokens ? tokensReceived : multicastsReceived }
    }

    enum Timer: Int, CaseIterable, Sendable {
        case tokenExpired, problemDecrement, testOfFirst, testOfSecond

        static func test(of interface: Int) -> Timer { interface == 0 ? .testOfFirst : .testOfSecond }
    }

    public let configuration: RedundantRingConfiguration

    var networks: [Network]
    var deadlines = Deadlines<Timer>()
    /// The network that the last token, and the last multicast, went over (passive).
    var lastTokenInterface = 0
    var lastMulticastInterface = 0
    /// The node that gets this processor's tokens and ring tests; nil before the first ring.
    var tokenTarget: UInt32?
    var token = WaitingToken()

    /// The last token of active replication, which may still wait for its copies.
    struct WaitingToken: Sendable {
        var place = TokenPlace(ring: TotemRingID(representative: 0, sequence: 0), sequence: 0)
        var bytes: [UInt8] = []
        var source = Endpoint(IPAddress(ipv4: 0), 0)
        var interface = 0
    }

    /// Starts with no faulty network.
    public init(configuration: RedundantRingConfiguration) {
        self.configuration = configuration
        networks = Array(
            repeating: Network(),
            count: min(max(configuration.interfaceCount, 1), RedundantRingConfiguration.interfaceLimit)
        )
    }

    /// How many networks there are.
    public var interfaceCount: Int { networks.count }

    /// Whether network `interface` is faulty.
    public func isFaulty(_ interface: Int) -> Bool {
        networks.indices.contains(interface) && networks[interface].isFaulty
    }

    /// The problem counter of network `interface`; active replication only.
    public func problemCount(of interface: Int) -> Int {
        networks.indices.contains(interface) ? networks[interface].problemCount : 0
    }

    /// When `advance` must be called next; nil while no timer runs.
    public var nextDeadline: Instant? { deadlines.next }

    /// The networks that carry a packet from the processor to `destination`.
    public mutating func interfaces(for destination: TotemDestination, at now: Instant, into effects: inout Output)
        -> RingInterfaces
    {
        if case .node(let node) = destination { tokenTarget = node }
        switch configuration.mode {
        case .none:
            return RingInterfaces(0)
        case .active:
            return workingInterfaces
        case .passive:
            if case .node = destination { return RingInterfaces(nextTokenInterface()) }
            let interface = nextMulticastInterface()
            // A processor hears its own multicasts over the network that they went over.
            networks[interface].received(false)
            findFaults(at: now, into: &effects)
            return RingInterfaces(interface)
        }
    }

    /// Handles a datagram that arrived on network `interface`, and returns whether to pass it to the processor now.
    public mutating func receive(
        _ datagram: UnsafeRawBufferPointer,
        from source: Endpoint,
        over interface: Int,
        at now: Instant,
        into effects: inout Output
    ) -> RingReception {
        guard networks.indices.contains(interface) else { return RingReception(passesUp: true, counted: nil) }
        if configuration.autorecoveryCheck != nil, let (kind, byteOrder) = RingTest.identify(datagram) {
            receive(kind, byteOrder, datagram, from: source, over: interface, into: &effects)
            return RingReception(passesUp: false, counted: nil)
        }
        guard configuration.mode != .none, let (kind, byteOrder) = configuration.generation.identify(datagram) else {
            return RingReception(passesUp: true, counted: nil)
        }
        switch configuration.mode {
        case .none:
            return RingReception(passesUp: true, counted: nil)
        case .passive:
            return RingReception(
                passesUp: true,
                counted: RingReception.Counted(interface: interface, isToken: kind == .token)
            )
        case .active:
            guard kind == .token, let place = TokenPlace(of: datagram, byteOrder, configuration.generation) else {
                return RingReception(passesUp: true, counted: nil)
            }
            return RingReception(
                passesUp: receiveToken(datagram, place, from: source, over: interface, at: now),
                counted: nil
            )
        }
    }

    /// Checks for faults. Call it after the processor has handled a datagram.
    public mutating func monitor(_ reception: RingReception, at now: Instant, into effects: inout Output) {
        monitor(CollectionOfOne(reception), at: now, into: &effects)
    }

    /// The same for a batch of datagrams. One network's backlog is read before the other's, which must not look like a
    /// fault. The daemons do not guard against that.
    public mutating func monitor(
        _ receptions: some Collection<RingReception>,
        at now: Instant,
        into effects: inout Output
    ) {
        for reception in receptions {
            if let counted = reception.counted { networks[counted.interface].received(counted.isToken) }
        }
        findFaults(at: now, into: &effects)
    }

    /// Sets the members of a new regular configuration. A processor that is alone sends ring tests to itself.
    public mutating func membersChanged(to members: [UInt32]) {
        if members == [configuration.nodeID] { tokenTarget = configuration.nodeID }
    }

    /// Fires the timers that are due at `now`, in order.
    public mutating func advance(to now: Instant, into effects: inout Output) {
        while let timer = deadlines.takeDue(at: now) {
            switch timer {
            case .tokenExpired: tokenExpired(at: now, into: &effects)
            case .problemDecrement: forgetProblems(at: now, into: &effects)
            case .testOfFirst: test(0, at: now, into: &effects)
            case .testOfSecond: test(1, at: now, into: &effects)
            }
        }
    }

    /// The networks that are not faulty. If all are, the first one, because some node may still receive on it.
    var workingInterfaces: RingInterfaces {
        var working: RingInterfaces = []
        for interface in networks.indices where !networks[interface].isFaulty {
            working.insert(RingInterfaces(interface))
        }
        return working.isEmpty ? RingInterfaces(0) : working
    }
}
