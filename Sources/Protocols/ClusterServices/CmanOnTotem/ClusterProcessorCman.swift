import EngineKit
import TotemNode
import TotemWire

/// cman on Totem (`ProcessorConfiguration.cman`). Without cman these calls do nothing, and no port has a listener.
extension ClusterProcessor {
    /// Quorum as cman sees it; nil without cman.
    public var cmanQuorum: CmanOnTotemQuorum? { services.cmanQuorum }

    /// cman's members, ascending.
    public var cmanMembers: [UInt32] { services.cmanMembers }

    /// The nodes that are in the ring but are not members, because they came back with existing state (`AISONLY`),
    /// ascending.
    public var cmanDisallowed: [UInt32] { services.cmanDisallowed }

    /// A program of this node listens to `port`; false when one does already, or the port is cman's own, 0.
    @discardableResult
    public mutating func open(port: UInt8, at now: Instant, into effects: inout ProcessorEffects) -> Bool {
        guard services.open(port: port) else { return false }
        carryOut(at: now, into: &effects)
        return true
    }

    /// The program of this node no longer listens to `port`; false when none did.
    @discardableResult
    public mutating func close(port: UInt8, at now: Instant, into effects: inout ProcessorEffects) -> Bool {
        guard services.close(port: port) else { return false }
        carryOut(at: now, into: &effects)
        return true
    }

    /// Whether a program on `node` listens on `port`. Queries the node if it has not reported its ports.
    public mutating func isListening(
        _ node: UInt32,
        port: UInt8,
        at now: Instant,
        into effects: inout ProcessorEffects
    ) -> CmanOnTotemListening {
        let answer = services.isListening(node, port: port)
        carryOut(at: now, into: &effects)
        return answer
    }

    /// A program at `sourcePort`, 0 when it has none, sends `payload` to the program at `port` of `node`, or of every
    /// node, this one included, when `node` is 0.
    public mutating func send(
        _ payload: UnsafeRawBufferPointer,
        to node: UInt32,
        port: UInt8,
        from sourcePort: UInt8,
        at now: Instant,
        into effects: inout ProcessorEffects
    ) throws(TotemSendError) {
        guard payload.count <= ServiceStack.largestCmanMessage else { throw .tooLarge(payload.count) }
        guard port != 0 else { return }
        try requireRoom(payload.count)
        services.send(payload, to: node, port: port, from: sourcePort)
        carryOut(at: now, into: &effects)
    }

    /// Registers barrier `name` for `nodes` nodes, or for all members if that is 0. Returns false if the name is
    /// invalid, or is registered with a different count.
    @discardableResult
    public mutating func register(barrier name: String, nodes: Int) -> Bool {
        services.register(barrier: name, nodes: nodes)
    }

    /// The program waits at barrier `name`; false when it is not registered. Its completion comes as an event.
    @discardableResult
    public mutating func wait(barrier name: String, at now: Instant, into effects: inout ProcessorEffects) -> Bool {
        guard services.wait(barrier: name) else { return false }
        carryOut(at: now, into: &effects)
        return true
    }

    /// Sends WAIT or COMPLETE for barrier `name`, regardless of this node's own count. For proxies.
    package mutating func sendBarrier(
        _ operation: CmanOnTotemBarrier.Operation,
        barrier name: String,
        at now: Instant,
        into effects: inout ProcessorEffects
    ) {
        services.sendBarrier(operation, barrier: name)
        carryOut(at: now, into: &effects)
    }

    /// Removes and returns the oldest announced sighting (`CmanOnTotemConfiguration.standsIn`).
    package mutating func takeSighting() -> CmanSighting? { services.takeCmanSighting() }

    /// Sets the members that a proxy's processor treats as proxies rather than native members.
    package mutating func setCmanProxies(_ nodes: Set<UInt32>) { services.cman?.proxies = nodes }

    /// A join time that this proxy's processor has not announced yet, in seconds since 1970. 0 without cman, and with
    /// the first cman.
    package var cmanJoinTime: UInt64 { services.cmanJoinTime }

    /// The join time and DIRTY flag in the last TRANSITION of `node`; nil before its first, and with the first cman.
    package func cmanAnnouncement(of node: UInt32) -> (joinTime: UInt64, isDirty: Bool)? {
        guard let known = services.cman?.nodes[node], let joinTime = known.joinTime else { return nil }
        return (joinTime, known.flags.contains(.dirty))
    }

    /// The ports that programs of member `node` listen to, ascending; nil while they are not known.
    package func cmanPorts(of node: UInt32) -> [UInt8]? { services.cmanPorts(of: node) }

    /// Kills `node` for an administrator. Returns false if it is not a member.
    @discardableResult
    public mutating func cmanKill(_ node: UInt32, at now: Instant, into effects: inout ProcessorEffects) -> Bool {
        guard services.cmanKill(node) else { return false }
        carryOut(at: now, into: &effects)
        return true
    }

    /// Whether this node has state that would not survive meeting that of other nodes (DIRTY in its TRANSITION).
    public mutating func setDirty(_ isDirty: Bool) { services.setDirty(isDirty) }

    /// Asks every member to expect `votes`; false when the daemon would refuse.
    @discardableResult
    public mutating func cmanReconfigure(
        expectedVotes votes: UInt32,
        at now: Instant,
        into effects: inout ProcessorEffects
    ) -> Bool {
        guard services.cmanReconfigure(expectedVotes: votes) else { return false }
        carryOut(at: now, into: &effects)
        return true
    }

    /// Asks every member to count `votes` for `node`; false when the daemon would refuse.
    @discardableResult
    public mutating func cmanReconfigure(
        votes: UInt32,
        of node: UInt32,
        at now: Instant,
        into effects: inout ProcessorEffects
    ) -> Bool {
        guard services.cmanReconfigure(votes: votes, of: node, into: &effects) else { return false }
        carryOut(at: now, into: &effects)
        return true
    }

    /// The `config_version` of the other members, while this node's is older. The caller must then check the file for
    /// changes every second.
    public var cmanWantedVersion: UInt32? { services.cmanWantedVersion }

    /// Applies a reloaded configuration file; call it after `CmanOnTotemEvent.newerConfiguration`. With `announcing`,
    /// asks the other members to reload theirs. Returns false if the version is not newer.
    @discardableResult
    public mutating func reread(
        _ file: CmanOnTotemFile,
        announcing: Bool,
        at now: Instant,
        into effects: inout ProcessorEffects
    ) -> Bool {
        let isNewer = services.reread(file, announcing: announcing, into: &effects)
        carryOut(at: now, into: &effects)
        return isNewer
    }

    /// The quorum device of this node has `votes`, or is gone when they are 0.
    public mutating func setQuorumDevice(votes: UInt32, at now: Instant, into effects: inout ProcessorEffects) {
        services.setQuorumDevice(votes: votes, into: &effects)
        carryOut(at: now, into: &effects)
    }
}
