import CmanWire
import EngineKit
import WireFormat

/// What a HELLO tells of its sender's view.
struct ViewSummary: Sendable, Equatable {
    var members: Int
    var generation: UInt32

    func matches(_ hello: CmanHello) -> Bool { Int(hello.members) == members && hello.generation == generation }
}

/// The latest evidence that the members count this node.
struct MembershipProof: Sendable {
    /// The earliest time at which a member can have dropped this node.
    var countedUntil = Instant.zero
    /// The generation of the last join that began from this node's own view.
    var joinGeneration: UInt32?

    /// For how long one member's proof allows a RECONFIG or PORTCLOSED to it.
    static let freshness = Interval.milliseconds(100)

    /// Whether the first transmission of data may go out.
    func holds(at now: Instant) -> Bool { now < countedUntil }
}

/// Keeps messages from kernels that have dropped their sender, which may not have heard the NODEDOWN.
///
/// A kernel recognises copies only from members. From any other node, it acts on every one, and gives its programs a
/// negative node id (cnxman.c:809-878@cman-kernel). So a proxy's data needs proof that the node still counts: a
/// recent proof from any member for the first transmission, and a new one from its receiver for a copy. RECONFIG and
/// PORTCLOSED do more harm, so every transmission of those needs a proof that its receiver was asked for.
extension CmanNode {
    var needsProofs: Bool { sharedLink != nil || rules.provesMembership }

    var viewSummary: ViewSummary { ViewSummary(members: table.memberCount, generation: currentGeneration) }

    /// A member counts this node now. Members wait a whole acknowledgement timeout before they drop it.
    mutating func noteCounted() {
        proof.countedUntil = now + configuration.timers.acknowledgementTimeout - configuration.timers.retransmit
    }

    /// Whether the sender of `hello` has the same members as this node.
    package func sharesView(of hello: CmanHello) -> Bool { viewSummary.matches(hello) }

    /// Whether `body` must not go to the group address, where kernels of another partition would act on it. A version
    /// from a node with a link of its own is meant for those too, and for a bridge that only listens.
    func avoidsGroup(_ body: CmanBody) -> Bool {
        switch body {
        case .reconfig(let change) where change.parameter == CmanParameter.configVersion.rawValue:
            rules.provesMembership && sharedLink != nil
        case .reconfig, .portClosed: rules.provesMembership
        default: false
        }
    }

    /// Sends the outstanding `message` to the members whose proof is fresh, and asks the others for one.
    mutating func transmitToEachMember(_ message: OutgoingMessage, into effects: inout CmanEffects) {
        let number = sequence
        for index in table.records.indices where table[index].owes(number) {
            if !hasOwnLink(table[index].id)
                || table[index].lastAnswer.map({ now - $0 <= MembershipProof.freshness }) == true
            {
                transmit(message, to: index, into: &effects)
            } else {
                table[index].copyDue = number
                askForHello(from: table[index].id, into: &effects)
            }
        }
    }

    /// Looks for proof of this node's membership in a packet from the node at `index`, regardless of its target.
    mutating func checkMembershipProof(_ packet: CmanPacket, from index: Int, into effects: inout CmanEffects) {
        switch packet.body {
        case .hello(let hello):
            guard hasOwnLink(table[index].id) else { return }
            // A node with a link of its own may have begun a transition, whose STARTTRANS waits behind the message.
            guard sharesView(of: hello) || sharedLink == nil && outstanding?.view.matches(hello) == true else {
                proof.countedUntil = .zero
                (table[index].lastProof, table[index].lastAnswer) = (nil, nil)
                return
            }
            // A HELLO that asks for an acknowledgement may have been queued or repeated, and so can have an old view.
            guard packet.header.flags.contains(.noAck) else { return }
        // Members do not answer `askForHello` during a transition. A join starts from a settled view, which is this
        // node's if the generation is the next one.
        case .startTrans(let start):
            guard role.isMember, start.reason == CmanTransitionReason.newNode.rawValue,
                start.generation == currentGeneration &+ 1
            else { return }
            proof.joinGeneration = start.generation
        case .startAck(let answer):
            guard answer.generation == currentGeneration, currentGeneration == proof.joinGeneration else { return }
        default: return
        }
        guard packet.header.sourceID != 0, hasOwnLink(table[index].id), !isResuming(at: now) else { return }
        noteCounted()
        var isAnswer = false
        if case .hello(let hello) = packet.body {
            // A kernel's regular HELLOs are further apart.
            let window = min(configuration.timers.retransmit, configuration.timers.hello / 2)
            isAnswer = table[index].lastProof.map { now - $0 < window } ?? false
            table[index].lastProof = now
            if sharesView(of: hello) {
                table[index].owesCanvass = false
                if isAnswer { table[index].lastAnswer = now }
            }
        }
        guard let current = outstanding else { return }
        if current.isWithheld {
            outstanding?.isWithheld = false
            transmit(current.message, into: &effects)
        } else if table[index].copyDue == current.sequence, table[index].owes(current.sequence) {
            if case .hello = packet.body { return sendCopy(of: current, to: index, isAnswer: isAnswer, into: &effects) }
            // A kernel sends the start of a join as soon as its previous message has timed out, which is just when it
            // drops the nodes that have not acknowledged that. So this only replaces the HELLO for a new PORTCLOSED.
            guard current.retries == 0, !current.message.isReconfig else { return }
            table[index].copyDue = 0
            transmit(current.message, to: index, into: &effects)
        }
    }

    /// Sends the copy that is due for the member at `index`, whose HELLO has just counted this node.
    private mutating func sendCopy(
        of current: OutstandingMessage,
        to index: Int,
        isAnswer: Bool,
        into effects: inout CmanEffects
    ) {
        let timers = configuration.timers
        let age = now - current.launched
        // The canvass has kept the members from dropping this node for its silence, but only for so long.
        if current.message.isReconfig, age >= timers.deadNode - timers.retransmit * 2 { return }
        // In a transition, members answer no request, and do not look for silent nodes either.
        let mayBeDropped =
            role.isMember && (current.message.goesToEachMember || age >= timers.deadNode - timers.hello * 2)
        guard isAnswer || !mayBeDropped && !current.message.isReconfig else {
            // A kernel drops silent nodes right after its regular HELLO, and only a HELLO ends their silence
            // (membership.c:2860, 3011@cman-kernel).
            if role.isMember { sendHello(into: &effects) }
            guard age > MembershipProof.freshness else { return askForHello(from: table[index].id, into: &effects) }
            // Kernels that have joined together send their HELLOs together, so another may be dropping this node now.
            if !current.owesEnquiry { self.timers[.retransmit] = now + MembershipProof.freshness }
            outstanding?.owesEnquiry = true
            return
        }
        table[index].copyDue = 0
        transmit(current.message, to: index, into: &effects)
    }

    /// Acknowledgements for a message that needs proof are overdue.
    mutating func repeatWithProof(_ current: OutstandingMessage, into effects: inout CmanEffects) {
        proof.countedUntil = .zero
        for index in table.records.indices where table[index].owes(current.sequence) {
            if !hasOwnLink(table[index].id) {
                // The other nodes on this host refuse data from non-members.
                transmit(current.message, to: index, into: &effects)
            } else if !current.isWithheld {
                table[index].copyDue = current.sequence
            }
        }
        // After that the regular HELLOs will do. A kernel panics if too many membership messages queue up while its
        // membership thread is blocked (cnxman.c:751-764@cman-kernel).
        if current.owesEnquiry || now - current.launched < configuration.timers.acknowledgementTimeout {
            outstanding?.owesEnquiry = false
            askForHello(owing: current.sequence, into: &effects)
        }
    }

    /// A NEWCLUSTER, which a member answers with HELLO at once. Its value is the highest, to which no starting node
    /// yields (membership.c:2574-2597@cman-kernel).
    package static var helloRequest: CmanBody {
        var question = CmanNewCluster()
        question.value = .max
        return .newCluster(question)
    }

    /// Asks the members that owe an acknowledgement for a HELLO.
    mutating func askForHello(owing sequence: UInt16, into effects: inout CmanEffects) {
        for index in table.records.indices where table[index].owes(sequence) && hasOwnLink(table[index].id) {
            askForHello(from: table[index].id, into: &effects)
        }
    }

    package mutating func askForHello(from node: UInt32, into effects: inout CmanEffects) {
        send(Self.helloRequest, to: .node(node), flags: .noAck, into: &effects)
    }
}
