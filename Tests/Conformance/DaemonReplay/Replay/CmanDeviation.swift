import CmanNode
import CmanWire
import EngineKit

/// The ways in which a profile deviates from a captured daemon, one case for each differing rule of `CmanProfileRules`.
/// docs/internals/replay.md lists them.
///
/// A difference between a replay and a capture is attributed to a rule if it disappears when the rule has the daemon's
/// setting.
public enum CmanDeviation: String, Sendable, Hashable, CaseIterable {
    // Message format, and the timing of acknowledgements
    case startTransExpectsReply, startAckExpectsReply, acknowledgesBeforeReply, invertsAckStatus,
        acknowledgesWithoutListener
    case acknowledgesFirst, acknowledgesUnknownCommands, repeatsAcknowledgements, marksImmediateMessages,
        marksImmediateBarriers
    case listsNewestFirst, fitsViews, leaveSourcePort, answerToIDZero
    // Additional or omitted messages
    case copiesPerInterval, copiesInTime, asksSilentNodes, isSilentWhileJoining, greetsWithoutID, announcesWhenForming
    case saysLeaveToAnybody, saysLeaveWhenKilled, servesServiceManager, provesMembership, sparesKernels
    // Which messages are accepted, and from which senders
    case checksAcknowledgements, readsSwappedFlags, verifiesAddressFirst, refusesLateCopies, refusesStrangers,
        checksConfirmation
    case refusesNewAddress, givesWayToDouble
    // Membership transitions
    case forgetsDeadNodes, sendsQueuedBeforeDeaths, actsOnNodeDown, resolvesStuckTransitions, checkLosesElection,
        abandonsBarrier
    case keepsHellos, excusesStaleHellos, excusesOwnPauses, joinsPersistently, leaveUnderWay, countsWholeSeconds
    case endTransSettlesJoiners, remembersOtherJoiners, guardsDecrease, completesFirst
    // Bugs of the kernel module
    case overrunsOnReceive, resetsOpenBarrier, saysDownWhenKilled, sleepsWhileJoining, crashesOnStrangersVotes
    case saysLeaveToMaster, blocksOnSend, countsAnswers, keepsGeneration

    /// Gives the rule the setting of `daemon`.
    package func withhold(from rules: inout CmanProfileRules, as daemon: CmanProfileRules) {
        switch self {
        case .startTransExpectsReply: rules.startTransExpectsReply = daemon.startTransExpectsReply
        case .startAckExpectsReply: rules.startAckExpectsReply = daemon.startAckExpectsReply
        case .acknowledgesBeforeReply: rules.acknowledgesBeforeReply = daemon.acknowledgesBeforeReply
        case .invertsAckStatus: rules.invertsAckStatus = daemon.invertsAckStatus
        case .acknowledgesWithoutListener: rules.acknowledgesWithoutListener = daemon.acknowledgesWithoutListener
        case .acknowledgesFirst: rules.acknowledgesFirst = daemon.acknowledgesFirst
        case .acknowledgesUnknownCommands: rules.acknowledgesUnknownCommands = daemon.acknowledgesUnknownCommands
        case .repeatsAcknowledgements: rules.repeatsAcknowledgements = daemon.repeatsAcknowledgements
        case .marksImmediateMessages: rules.marksImmediateMessages = daemon.marksImmediateMessages
        case .marksImmediateBarriers: rules.marksImmediateBarriers = daemon.marksImmediateBarriers
        case .listsNewestFirst: rules.listsNewestFirst = daemon.listsNewestFirst
        case .fitsViews: rules.fitsViews = daemon.fitsViews
        case .leaveSourcePort: rules.leaveSourcePort = daemon.leaveSourcePort
        case .answerToIDZero: rules.answerToIDZero = daemon.answerToIDZero
        case .copiesPerInterval: rules.copiesPerInterval = daemon.copiesPerInterval
        case .copiesInTime: break
        case .asksSilentNodes: rules.asksSilentNodes = daemon.asksSilentNodes
        case .isSilentWhileJoining: rules.isSilentWhileJoining = daemon.isSilentWhileJoining
        case .greetsWithoutID: rules.greetsWithoutID = daemon.greetsWithoutID
        case .announcesWhenForming: rules.announcesWhenForming = daemon.announcesWhenForming
        case .saysLeaveToAnybody: rules.saysLeaveToAnybody = daemon.saysLeaveToAnybody
        case .saysLeaveWhenKilled: rules.saysLeaveWhenKilled = daemon.saysLeaveWhenKilled
        case .servesServiceManager: rules.servesServiceManager = daemon.servesServiceManager
        case .provesMembership: rules.provesMembership = daemon.provesMembership
        case .sparesKernels: rules.sparesKernels = daemon.sparesKernels
        case .checksAcknowledgements: rules.checksAcknowledgements = daemon.checksAcknowledgements
        case .readsSwappedFlags: rules.readsSwappedFlags = daemon.readsSwappedFlags
        case .verifiesAddressFirst: rules.verifiesAddressFirst = daemon.verifiesAddressFirst
        case .refusesLateCopies: rules.refusesLateCopies = daemon.refusesLateCopies
        case .refusesStrangers: rules.refusesStrangers = daemon.refusesStrangers
        case .checksConfirmation: rules.checksConfirmation = daemon.checksConfirmation
        case .refusesNewAddress: rules.refusesNewAddress = daemon.refusesNewAddress
        case .givesWayToDouble: rules.givesWayToDouble = daemon.givesWayToDouble
        case .forgetsDeadNodes: rules.forgetsDeadNodes = daemon.forgetsDeadNodes
        case .sendsQueuedBeforeDeaths: rules.sendsQueuedBeforeDeaths = daemon.sendsQueuedBeforeDeaths
        case .actsOnNodeDown: rules.actsOnNodeDown = daemon.actsOnNodeDown
        case .resolvesStuckTransitions: rules.resolvesStuckTransitions = daemon.resolvesStuckTransitions
        case .checkLosesElection: rules.checkLosesElection = daemon.checkLosesElection
        case .abandonsBarrier: rules.abandonsBarrier = daemon.abandonsBarrier
        case .keepsHellos: rules.keepsHellos = daemon.keepsHellos
        case .excusesStaleHellos: rules.excusesStaleHellos = daemon.excusesStaleHellos
        case .excusesOwnPauses: rules.excusesOwnPauses = daemon.excusesOwnPauses
        case .joinsPersistently: rules.joinsPersistently = daemon.joinsPersistently
        case .leaveUnderWay: rules.leaveUnderWay = daemon.leaveUnderWay
        case .countsWholeSeconds: rules.countsWholeSeconds = daemon.countsWholeSeconds
        case .endTransSettlesJoiners: rules.endTransSettlesJoiners = daemon.endTransSettlesJoiners
        case .remembersOtherJoiners: rules.remembersOtherJoiners = daemon.remembersOtherJoiners
        case .guardsDecrease: rules.guardsDecrease = daemon.guardsDecrease
        case .completesFirst: rules.completesFirst = daemon.completesFirst
        case .overrunsOnReceive: rules.overrunsOnReceive = daemon.overrunsOnReceive
        case .crashesOnStrangersVotes: rules.crashesOnStrangersVotes = daemon.crashesOnStrangersVotes
        case .resetsOpenBarrier: rules.resetsOpenBarrier = daemon.resetsOpenBarrier
        case .saysDownWhenKilled: rules.saysDownWhenKilled = daemon.saysDownWhenKilled
        case .sleepsWhileJoining: rules.sleepsWhileJoining = daemon.sleepsWhileJoining
        case .saysLeaveToMaster: rules.saysLeaveToMaster = daemon.saysLeaveToMaster
        case .blocksOnSend: rules.blocksOnSend = daemon.blocksOnSend
        case .countsAnswers: rules.countsAnswers = daemon.countsAnswers
        case .keepsGeneration: rules.keepsGeneration = daemon.keepsGeneration
        }
    }

    /// Whether the rule changes the node's later behaviour, so that the replay cannot follow the capture, in which the
    /// peers answer the daemon. Otherwise the rule affects only single messages, as `isShown(by:)` describes.
    var leavesRecording: Bool {
        switch self {
        case .startTransExpectsReply, .startAckExpectsReply, .acknowledgesBeforeReply, .invertsAckStatus,
            .acknowledgesWithoutListener,
            .acknowledgesFirst, .acknowledgesUnknownCommands, .repeatsAcknowledgements, .marksImmediateMessages,
            .marksImmediateBarriers,
            .listsNewestFirst, .fitsViews, .leaveSourcePort, .isSilentWhileJoining, .greetsWithoutID,
            .announcesWhenForming,
            .saysLeaveToAnybody, .saysLeaveWhenKilled, .saysLeaveToMaster:
            false
        default: true
        }
    }

    /// Whether this difference can be a side effect of the rule: no header repeats an acknowledgement that an ACK has
    /// already sent.
    func isFollowed(by discrepancy: CmanReplay.Discrepancy) -> Bool {
        guard self == .acknowledgesBeforeReply, case .field(let field) = discrepancy.kind else { return false }
        return field.field == "cman.ack" && field.replayed == "0"
    }

    /// Whether the rule can cause this difference.
    func isShown(by discrepancy: CmanReplay.Discrepancy) -> Bool {
        guard let packet = discrepancy.packet else { return false }
        switch (self, discrepancy.kind, packet.body) {
        case (.startTransExpectsReply, .field(let field), .startTrans):
            return field.field == "cman.flags" && field.adds(.replyExpected)
        case (.startAckExpectsReply, .field(let field), .startAck):
            return field.field == "cman.flags" && field.removes(.replyExpected)
        case (.acknowledgesBeforeReply, .additional, .ack(let ack)): return ack.remotePort == CmanPort.membership
        case (.invertsAckStatus, .field(let field), .ack(let ack)):
            return field.field == "cman.status" && ack.remotePort != CmanPort.protocol
        case (.acknowledgesWithoutListener, .additional, .ack(let ack)): return ack.remotePort > CmanPort.membership
        case (.repeatsAcknowledgements, .field(let field), _): return field.field == "cman.ack" && field.replayed == "0"
        case (.listsNewestFirst, .field(let field), .masterView), (.listsNewestFirst, .field(let field), .joinConf):
            return field.field.hasPrefix("cman.entries.")
        case (.listsNewestFirst, .field(let field), .leave), (.saysLeaveToMaster, .field(let field), .leave):
            return field.field == "cman.target_id" || field.field == "cman.ack"
        // Nodes that fell silent together are reported in the order of the list.
        case (.listsNewestFirst, .missing, .nodeDown), (.listsNewestFirst, .additional, .nodeDown),
            (.listsNewestFirst, .time, .nodeDown):
            return true
        case (.fitsViews, _, .masterView), (.fitsViews, _, .joinConf): return true
        case (.leaveSourcePort, .field(let field), .leave): return field.field == "cman.source_port"
        case (.answerToIDZero, _, .joinAck), (.answerToIDZero, _, .kill): return true
        case (.copiesPerInterval, .copies, _): return true
        case (.copiesInTime, _, .ack): return false
        case (.copiesInTime, _, _): return true
        case (.asksSilentNodes, .additional, .hello(let hello)):
            return hello.flags & CmanHello.masterFlag == 0 && !packet.header.flags.contains(.noAck)
        case (.provesMembership, _, .reconfig), (.provesMembership, _, .portClosed): return true
        case (.sparesKernels, _, .listenReq), (.sparesKernels, _, .nominate): return true
        case (.isSilentWhileJoining, .missing, .hello): return true
        case (.greetsWithoutID, .missing, .hello): return packet.header.sourceID == 0
        case (.announcesWhenForming, .missing, .newCluster): return true
        case (.saysLeaveToAnybody, .missing, .leave): return true
        case (.saysLeaveWhenKilled, .additional, .leave): return true
        case (.countsWholeSeconds, .time, _), (.countsWholeSeconds, .missing, _), (.countsWholeSeconds, .additional, _):
            return true
        case (_, .field, .hello): return leavesRecording
        case (.guardsDecrease, .field(let field), .endTrans): return field.field == "cman.quorum"
        // Once the replay has diverged, the last received message differs too.
        case (_, .field(let field), _) where field.field == "cman.ack": return leavesRecording
        case (_, .field, _): return false
        default: return leavesRecording && self != .copiesPerInterval && self != .asksSilentNodes
        }
    }
}

extension CmanPacketDifference {
    private func flags(_ text: String) -> CmanFlags { CmanFlags(rawValue: UInt32(text) ?? 0) }

    /// The engine sets `flag`, and nothing else is different.
    fileprivate func adds(_ flag: CmanFlags) -> Bool {
        flags(replayed) == flags(recorded).union(flag) && recorded != replayed
    }

    /// The engine does not set `flag`, and nothing else is different.
    fileprivate func removes(_ flag: CmanFlags) -> Bool {
        flags(replayed) == flags(recorded).subtracting(flag) && recorded != replayed
    }
}
