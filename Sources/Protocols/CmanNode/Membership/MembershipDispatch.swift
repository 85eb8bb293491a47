import CmanWire
import EngineKit
import WireFormat

/// Membership messages that arrived while the node waited at the completion barrier, or its thread was blocked
/// (docs/protocol/cman-membership.md#acceptance-matrix).
struct DeferredMessages: Sendable {
    private var messages = BoundedQueue<Message>(bound: 512)

    struct Message: Sendable {
        var body: CmanBody
        var sender: Sender
    }

    var isFull: Bool { messages.isFull }

    mutating func append(_ body: CmanBody, from sender: Sender) {
        _ = messages.append(Message(body: body, sender: sender))
    }

    mutating func removeFirst() -> Message? { messages.removeFirst() }
}

/// Dispatches messages by state (docs/protocol/cman-membership.md#acceptance-matrix).
extension CmanNode {
    /// False if the queue of deferred messages is full.
    func canAcceptMembershipMessage(_ body: CmanBody) -> Bool {
        !deferred.isFull
    }

    mutating func receiveMembershipMessage(_ body: CmanBody, from sender: Sender, into effects: inout CmanEffects) {
        if case .hello(let hello) = body { compareView(with: hello, of: sender, into: &effects) }
        guard !rules.blocksOnSend else { return deferred.append(body, from: sender) }
        guard case .completing(let outcome) = role else { return handle(body, from: sender, into: &effects) }
        if case .hello = body, !rules.keepsHellos { return }
        deferred.append(body, from: sender)
        if rules.abandonsBarrier == .always, case .startTrans = body, !outcome.isMaster, sender.id != 0 {
            abandonBarrier(outcome, into: &effects)
        }
    }

    /// Handles the messages deferred during the barrier, until a new barrier begins.
    mutating func processDeferred(into effects: inout CmanEffects) {
        while true {
            if case .completing = role { return }
            if role.takesPart, !pendingDeaths.isEmpty {
                nodeDied(pendingDeaths.removeFirst(), into: &effects)
            } else if !handleDeferredMessage(into: &effects) {
                return
            }
        }
    }

    /// Handles the oldest deferred message; false if there is none.
    mutating func handleDeferredMessage(into effects: inout CmanEffects) -> Bool {
        guard let message = deferred.removeFirst() else { return false }
        var sender = message.sender
        switch message.body {
        // The kernel does not check these again (membership.c:1890, 2790@cman-kernel).
        case .leave where rules.blocksOnSend, .viewAck where rules.blocksOnSend: break
        default:
            // Its sender may have died since.
            sender.node = sender.node.flatMap { node in
                table.index(ofID: node).flatMap { table[$0].state == .dead ? nil : node }
            }
            if sender.node == nil { sender.id = 0 }
        }
        handle(message.body, from: sender, into: &effects)
        return true
    }

    private mutating func handle(_ body: CmanBody, from sender: Sender, into effects: inout CmanEffects) {
        switch body {
        case .hello(let message): receiveHello(message, from: sender, into: &effects)
        case .joinReq(let message): receiveJoinRequest(message, from: sender, into: &effects)
        case .joinAck(let message): receiveJoinAck(message, from: sender, into: &effects)
        case .joinConf(let message): receiveJoinConf(message, from: sender, into: &effects)
        case .confAck: receiveConfAck(from: sender, into: &effects)
        case .startTrans(let message): receiveStartTrans(message, from: sender, into: &effects)
        case .startAck(let message): receiveStartAck(message, from: sender, into: &effects)
        case .masterView(let message): receiveMasterView(message, from: sender, into: &effects)
        case .viewAck(let message): receiveViewAck(message, from: sender, into: &effects)
        case .endTrans(let message): receiveEndTrans(message, from: sender, into: &effects)
        case .nominate(let message): receiveNominate(message, from: sender, into: &effects)
        case .newCluster(let message): receiveNewCluster(message, from: sender, into: &effects)
        case .nodeDown(let message): receiveNodeDown(message, from: sender, into: &effects)
        case .leave(let message): receiveLeave(message, from: sender, into: &effects)
        case .kill: receiveKill(from: sender, into: &effects)
        case .reconfig(let message): receiveReconfig(message, from: sender, into: &effects)
        default:
            effects.report(
                .refused(.unexpected(message: body.name.description, detail: "unknown command", from: sender.endpoint))
            )
        }
        if rules.sleepsWhileJoining { wakeFromJoining(into: &effects) }
    }

    /// Whether to accept a members-only message from `sender`; reports a refusal. `isOpen` marks the messages that the
    /// configuration may accept from non-members.
    mutating func accepts(
        _ message: StaticString,
        from sender: Sender,
        isOpen: Bool = false,
        into effects: inout CmanEffects
    ) -> Bool {
        if !rules.refusesStrangers || isOpen && configuration.obeysStrangers { return true }
        if let node = sender.node, let index = table.index(ofID: node), table[index].state == .member { return true }
        effects.report(.refused(.stranger(message: message.description, from: sender.endpoint)))
        return false
    }

    /// The target of a reply to `sender`; nil if it gets none.
    func answerTarget(_ sender: Sender) -> MessageTarget? {
        if sender.id != 0 { return .node(sender.id) }
        if sender.isNonMember { return .address(sender.endpoint) }
        switch rules.answerToIDZero {
        case .address: return .address(sender.endpoint)
        case .broadcast: return .everyone
        case .none: return nil
        }
    }
}
