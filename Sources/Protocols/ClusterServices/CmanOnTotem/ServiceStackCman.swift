import TotemWire
import WireFormat

/// Commands for either cman on Totem. Without cman they do nothing, and no port has a listener. The first cman has
/// neither a quorum device nor the DIRTY flag.
extension ServiceStack {
    /// Quorum as cman sees it; nil without cman.
    package var cmanQuorum: CmanOnTotemQuorum? { cman?.current ?? firstCman?.current }

    /// cman's members, ascending.
    package var cmanMembers: [UInt32] { cman?.members ?? firstCman?.members ?? [] }

    /// Nodes that cman has disallowed, ascending.
    package var cmanDisallowed: [UInt32] { cman?.disallowed ?? [] }

    /// Longest message of a program, in bytes (MAX_CLUSTER_MESSAGE).
    package static var largestCmanMessage: Int { 1500 }

    /// Lets cman send on behalf of a program. On corosync 1 this waits for synchronisation, during which the message
    /// would overtake earlier ones (docs/protocol/totem-ring.md#entering-operational).
    private mutating func forProgram<Result>(_ body: (inout CmanOnTotemService?, inout Outbox) -> Result) -> Result {
        let waits = generation == .corosync1 && !(isSynchronised && clientMessages.isEmpty)
        return waits ? body(&cman, &clientMessages) : body(&cman, &serviceMessages)
    }

    /// See `CmanOnTotemService.open`.
    package mutating func open(port: UInt8) -> Bool {
        forProgram { $0?.open(port, into: &$1) } ?? firstCman?.open(port, into: &serviceMessages) ?? false
    }

    /// See `CmanOnTotemService.close`.
    package mutating func close(port: UInt8) -> Bool {
        forProgram { $0?.close(port, into: &$1) } ?? firstCman?.close(port, into: &serviceMessages) ?? false
    }

    /// See `CmanOnTotemService.isListening`.
    package mutating func isListening(_ node: UInt32, port: UInt8) -> CmanOnTotemListening {
        cman?.isListening(node, port: port, into: &serviceMessages) ?? firstCman?.isListening(node, port: port)
            ?? .notMember
    }

    /// See `CmanOnTotemService.send`.
    package mutating func send(_ payload: UnsafeRawBufferPointer, to node: UInt32, port: UInt8, from sourcePort: UInt8)
    {
        forProgram { $0?.send(payload, to: node, port: port, from: sourcePort, into: &$1) }
        firstCman?.send(payload, to: node, port: port, from: sourcePort, into: &serviceMessages)
    }

    /// See `CmanOnTotemService.register`.
    package mutating func register(barrier name: String, nodes: Int) -> Bool {
        cman?.register(barrier: name, nodes: nodes) ?? firstCman?.register(barrier: name, nodes: nodes) ?? false
    }

    /// See `CmanOnTotemService.wait`.
    package mutating func wait(barrier name: String) -> Bool {
        forProgram { $0?.wait(barrier: name, into: &$1) } ?? firstCman?.wait(barrier: name, into: &serviceMessages)
            ?? false
    }

    /// See `ClusterProcessor.sendBarrier(_:barrier:at:into:)`.
    package mutating func sendBarrier(_ operation: CmanOnTotemBarrier.Operation, barrier name: String) {
        forProgram { $0?.sendBarrier(operation, barrier: name, into: &$1) }
        firstCman?.sendBarrier(operation, barrier: name, into: &serviceMessages)
    }

    /// See `ClusterProcessor.takeSighting`.
    package mutating func takeCmanSighting() -> CmanSighting? {
        cman?.sightings.takeFirst() ?? firstCman?.sightings.takeFirst()
    }

    /// See `ClusterProcessor.cmanJoinTime`.
    package var cmanJoinTime: UInt64 { cman?.configuration.joinTime ?? 0 }

    /// See `ClusterProcessor.cmanPorts(of:)`.
    package func cmanPorts(of node: UInt32) -> [UInt8]? { cman?.ports(of: node) ?? firstCman?.ports(of: node) }

    /// See `CmanOnTotemService.kill`.
    package mutating func cmanKill(_ node: UInt32) -> Bool {
        cman?.kill(node, into: &serviceMessages) ?? firstCman?.kill(node, into: &serviceMessages) ?? false
    }

    /// See `CmanOnTotemService.leave`.
    package mutating func cmanLeave(reason: UInt16) {
        cman?.leave(reason: reason, into: &serviceMessages)
        firstCman?.sendCommand(.leave(CmanOnTotemLeave(reason: reason)), into: &serviceMessages)
    }

    /// See `CmanOnTotemService.setDirty`.
    package mutating func setDirty(_ isDirty: Bool) { cman?.setDirty(isDirty) }

    /// See `CmanOnTotemService.reconfigure(expectedVotes:)`.
    package mutating func cmanReconfigure(expectedVotes votes: UInt32) -> Bool {
        cman?.reconfigure(expectedVotes: votes, into: &serviceMessages)
            ?? firstCman?.reconfigure(expectedVotes: votes, into: &serviceMessages) ?? false
    }

    /// See `CmanOnTotemService.reconfigure(votes:of:)`.
    package mutating func cmanReconfigure(votes: UInt32, of node: UInt32, into effects: inout ProcessorEffects) -> Bool
    {
        cman?.reconfigure(votes: votes, of: node, into: &serviceMessages, &effects)
            ?? firstCman?.reconfigure(votes: votes, of: node, into: &serviceMessages) ?? false
    }

    /// See `ClusterProcessor.cmanWantedVersion`.
    package var cmanWantedVersion: UInt32? { cman.flatMap { $0.isOutdated ? $0.wantedVersion : nil } }

    /// See `CmanOnTotemService.reread`.
    package mutating func reread(_ file: CmanOnTotemFile, announcing: Bool, into effects: inout ProcessorEffects)
        -> Bool
    {
        if let firstCman { return announcing && firstCman.reconfigure(version: file.version, into: &serviceMessages) }
        return cman?.reread(file, announcing: announcing, into: &serviceMessages, &effects) ?? false
    }

    /// See `CmanOnTotemService.setQuorumDevice`.
    package mutating func setQuorumDevice(votes: UInt32, into effects: inout ProcessorEffects) {
        cman?.setQuorumDevice(votes: votes, into: &serviceMessages, &effects)
    }
}
