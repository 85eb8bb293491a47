import EngineKit
import TotemNode
import WireFormat

/// A process that takes part in CPG groups.
public struct CPGProcess: Sendable, Hashable, Comparable {
    /// Its node.
    public var node: UInt32
    /// Its process id.
    public var pid: UInt32

    /// Process `pid` of `node`.
    public init(node: UInt32, pid: UInt32) {
        self.node = node
        self.pid = pid
    }

    public static func < (left: CPGProcess, right: CPGProcess) -> Bool {
        (left.node, left.pid) < (right.node, right.pid)
    }
}

/// Why a process joined or left a group (docs/protocol/cpg.md).
public enum CPGReason: UInt32, Sendable, Hashable {
    case join = 1
    case leave = 2
    case nodeDown = 3
    case nodeUp = 4
    case processDown = 5
}

/// The membership of one group after a change.
public struct CPGMembership: Sendable, Hashable {
    /// A process that came or went, and why.
    public struct Change: Sendable, Hashable {
        public var process: CPGProcess
        public var reason: CPGReason

        /// `process` came or went for `reason`.
        public init(process: CPGProcess, reason: CPGReason) {
            self.process = process
            self.reason = reason
        }
    }

    /// Name of the group, 1 to 127 bytes.
    public var group: String
    /// Every process in it, ascending.
    public var members: [CPGProcess]
    public var joined: [Change]
    public var left: [Change]

    public init(group: String, members: [CPGProcess], joined: [Change], left: [Change]) {
        self.group = group
        self.members = members
        self.joined = joined
        self.left = left
    }
}

/// Quorum as votequorum sees it.
public struct VoteQuorum: Sendable, Hashable {
    /// The ring to which it applies.
    public var ring: TotemRingID
    /// Votes needed.
    public var quorum: UInt32
    /// Votes present.
    public var totalVotes: UInt32
    /// Votes expected.
    public var expectedVotes: UInt32
    public var isQuorate: Bool
    /// The votes of each member that has sent them.
    public var votes: [UInt32: UInt32]

    public init(
        ring: TotemRingID,
        quorum: UInt32,
        totalVotes: UInt32,
        expectedVotes: UInt32,
        isQuorate: Bool,
        votes: [UInt32: UInt32]
    ) {
        self.ring = ring
        self.quorum = quorum
        self.totalVotes = totalVotes
        self.expectedVotes = expectedVotes
        self.isQuorate = isQuorate
        self.votes = votes
    }
}

/// An event of a processor or its services.
///
/// For a new ring the order is that of the daemons: the two configurations, then the group and quorum changes as each
/// service is activated, then `synchronised`. Messages keep their place in the total order, which may be before
/// `synchronised`.
public enum ProcessorEvent: Sendable {
    /// The ring's state changed.
    case ring(TotemState)
    /// A transitional or regular configuration of the ring.
    case membership(TotemMembership)
    /// Synchronisation of the ring's services is complete: CPG and quorum are valid for it.
    case synchronised(TotemRingID)
    /// Quorum changed, or holds for a new ring.
    case quorum(VoteQuorum)
    /// A group's membership changed.
    case group(CPGMembership)
    /// A CPG message, in total order. `payload` lies in the store of the effects; `group` is its name.
    case message(group: String, from: CPGProcess, payload: ByteRange)
    /// A CPG message of a group in which this node has no process (`ProcessorConfiguration.reportsUnheardMessages`).
    case unheard(group: String, from: CPGProcess)
    /// Another node has killed this one (CFG kill). A daemon exits at once, without notifying the members.
    case killed(by: UInt32)
    /// At its first synchronisation the processor finds that another node has a newer configuration than its own. A
    /// daemon exits.
    case outdatedConfiguration(own: UInt64, newest: UInt64)
    /// Another member's first message reports disallowed nodes that this one does not see (votequorum of corosync 1,
    /// cman). A daemon exits.
    case seesDisallowed(UInt32)
    /// A request to every member from the administrator of node `from`.
    case configuration(ConfigurationOrder, from: UInt32)
    /// Store these expected votes (`VoteQuorumConfiguration.storedExpectedVotes`) before carrying out any later effect.
    /// A node that restarts and finds no other members expects them.
    case storeExpectedVotes(UInt32)
    /// An event of cman on Totem.
    case cman(CmanOnTotemEvent)
    /// Another node has the id of this one.
    case duplicateIdentity(from: Endpoint)
    /// See `TotemEvent.storeRingSequence`.
    case storeRingSequence(UInt64)
    /// A packet or message was refused; counted, and worth a log line.
    case refused(ProcessorRefusal)
}

/// An administrator's request to every member (docs/protocol/totem-services.md#cfg).
public enum ConfigurationOrder: Sendable, Hashable {
    /// Re-enable rings that were marked faulty. Up to corosync 2.
    case reenableRings
    /// The sender is being shut down.
    case shutdown
    /// Read the configuration file again. Since corosync 2.
    case reload
    /// Change the cipher: 0 for SOBER-128, 1 for NSS. Corosync 1 only.
    case setCrypto(UInt32)
    /// Enter the next phase of a key change. Since corosync 3.1.
    case reconfigureCrypto(phase: UInt32)
}

/// Why a packet or message was refused.
public enum ProcessorRefusal: Sendable, Hashable {
    /// By the ring.
    case ring(TotemRefusal)
    /// A service message that could not be read.
    case malformed(service: String, WireError, from: UInt32)
    /// A service or function that this processor does not have.
    case unknownFunction(service: UInt16, function: UInt16, from: UInt32)
    /// A Totem process group that no service of this processor uses.
    case unknownGroup(from: UInt32)
    /// A CPG message from a node that has no process in the group.
    case unknownSender(group: String, from: CPGProcess)
    /// A quorum device record from a node that has not sent its own votes.
    case unknownVoter(UInt32)
    /// A message of cman that names another node than the one that sent it.
    case wrongSource(claimed: Int32, from: UInt32)
    /// A node in cman's ring that the configuration does not have.
    case unknownMember(UInt32)
    /// A node of another cluster, or with another configuration.
    case mismatch(CmanOnTotemMismatch, from: UInt32)
    /// An unknown cman command.
    case unknownCommand(UInt8, from: UInt32)
    /// The processor holds as many processes, or pieces of large messages, as it may.
    case tableFull(service: String, from: UInt32)
}

/// The setting in which a node differs from this cluster (docs/protocol/cman-on-totem.md#membership).
public enum CmanOnTotemMismatch: Sendable, Hashable {
    /// The cluster's name.
    case clusterName
    /// The cluster's number.
    case clusterID
    /// The protocol's major version, which is not 6.
    case version(UInt32)
    /// The version of the configuration file.
    case configVersion(UInt32)
    /// The node id is already in use, or is not the requested one. The first cman only.
    case nodeID(Int32)
}
