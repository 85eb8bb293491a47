import CmanWire
import EngineKit
import WireFormat

/// What a member has to know between two transitions. With it, a new process can take the member's place unnoticed.
package struct SettledView: Sendable, Hashable {
    /// Dead nodes are included, because the next view vote compares them.
    package var nodes: [CmanMember] = []
    package var generation: UInt32 = 0
    package var quorum = CmanNode.noQuorum
    package var configVersion: UInt32 = 0
    /// See `SharedLink.deviceVotes`.
    package var deviceVotes: UInt32 = 0

    package init() {}

    /// The ids of the members.
    package var members: [UInt32] { nodes.filter { $0.state == .member }.map(\.id) }

    /// Whether the sender of `hello` has this view.
    package func matches(_ hello: CmanHello) -> Bool {
        hello.generation == generation && Int(hello.members) == members.count
    }
}

/// An application message that a member may lack, although it may have been transmitted.
package struct UnacknowledgedMessage: Sendable, Hashable {
    var payload: [UInt8]
    var sourcePort: UInt8
    var targetPort: UInt8
    var target: UInt32
    var sequence: UInt16

    package init(_ payload: [UInt8], from sourcePort: UInt8, to port: UInt8, node: UInt32, sequence: UInt16) {
        self.payload = payload
        self.sourcePort = sourcePort
        targetPort = port
        target = node
        self.sequence = sequence
    }
}

extension CmanNode {
    /// The application message that awaits acknowledgements, and its sequence number.
    package var messageInFlight: (tag: CmanTag, sequence: UInt16)? {
        outstanding.flatMap { current in current.message.tag.map { ($0, current.sequence) } }
    }

    /// Whether this node is a member that owes the others nothing but acknowledgements. A successor would not know of a
    /// request that was acknowledged and not answered, and its sender would wait until this node dies.
    package var isSettled: Bool {
        role.isMember && awaitedMessages == 0 && barriers.isEmpty && pendingLeave == nil
            && sharedLink?.rollCalls.isEmpty != false && deferredQueries.isEmpty && changes.waiting.isEmpty
    }

    /// Meaningful while `isSettled`.
    package var settledView: SettledView {
        var view = SettledView()
        view.nodes = members
        view.generation = currentGeneration
        view.quorum = quorumNow
        view.configVersion = configVersion
        view.deviceVotes = sharedLink?.deviceVotes ?? 0
        return view
    }

    /// Continues the membership of an earlier process of this node. Call it instead of `join`, when a member's HELLO
    /// has just matched `view`.
    ///
    /// That process's `message` is repeated under its number before anything else, so the members that have it discard
    /// the copy (cnxman.c:860-869@cman-kernel). Returns its tag.
    @discardableResult
    package mutating func resume(
        _ view: SettledView,
        repeating message: UnacknowledgedMessage? = nil,
        at now: Instant,
        into effects: inout CmanEffects
    ) -> CmanTag? {
        self.now = now
        guard case .idle = role, let own = view.nodes.first(where: { $0.id == configuration.wantedNodeID }) else {
            return nil
        }
        sequence = UInt16(truncatingIfNeeded: random.next())
        // An answer to the predecessor must not pass for one to this node.
        nextProbeTag = sequence
        adoptTable(view.nodes)
        table[0].votes = own.votes
        table[0].expectedVotes = own.expectedVotes
        currentGeneration = view.generation
        configVersion = view.configVersion
        sharedLink?.deviceVotes = view.deviceVotes
        finishTransition(view.quorum, into: &effects)
        startHellos()
        sendHello(into: &effects)
        let tag = message.flatMap { message in
            message.payload.withUnsafeBytes {
                try? send(
                    $0,
                    from: message.sourcePort,
                    to: message.targetPort,
                    node: message.target,
                    flags: [],
                    as: message.sequence,
                    at: now,
                    into: &effects
                )
            }
        }
        // A member discards a message that has the number of the predecessor's last (cnxman.c:860-869@cman-kernel).
        // Only the first can, so that one has no meaning.
        for member in view.members where member != id && hasOwnLink(member) {
            send(.listenResp(CmanListenQuery()), to: .node(member), into: &effects)
        }
        return tag
    }
}
