/// A log line that is relevant to the cluster.
public struct LogEvent: Sendable, Hashable {
    /// Why corosync or knet dropped a packet.
    public enum Rejection: Sendable, Hashable {
        /// The digest is wrong: another key or hash, or none.
        case authentication
        /// The packet could not be decrypted: another cipher, or another key where no hash is checked first.
        case decryption
        /// The sender runs another major version of corosync.
        case version
        /// The sender uses knet, and this node does not.
        case transport
        /// The sender's address is not in the nodelist.
        case notInNodelist
        /// The packet is unreadable, and the message leaves the reason open.
        case other
    }

    /// The progress of a fencing operation.
    public enum FencingStep: Sendable, Hashable {
        case requested, succeeded, failed
    }

    /// How grave a line is: by its mark, or by its wording where syslog keeps none.
    public enum Level: Sendable, Comparable {
        case info, warning, error
    }

    /// The meaning of the line. Unless a case names a peer, it concerns the node that wrote the line.
    public enum Kind: Sendable, Hashable {
        /// corosync started.
        case started(version: String?)
        /// corosync began a clean shutdown.
        case stopping
        /// corosync exited of its own accord.
        case exited(status: Int?)
        /// corosync was killed by a signal, or failed an assertion.
        case crashed
        /// Pacemaker, sbd or qdevice lost its connection to the local corosync, so the host was running.
        case corosyncGone
        /// The host booted.
        case booted
        /// The transport, as corosync.conf names it.
        case transport(String)
        /// `crypto_cipher` and `crypto_hash`. Only corosync 2 logs them.
        case crypto(cipher: String, hash: String)
        /// corosync bound this address. Only knet logs the port.
        case localAddress(String, port: UInt16?)
        /// An address of the nodelist, with udpu.
        case peerAddress(String)
        /// A new ring. corosync 2 logs the representative's address, whose node id may be unknown. corosync 1
        /// logs no ring id, and has the sequence 0.
        case membership(representative: UInt32?, sequence: UInt64, joined: [UInt32], left: [UInt32])
        /// All members, after synchronisation.
        case members([UInt32])
        /// These nodes left without a leave message.
        case failedToLeave([UInt32])
        /// This node, which may be the writer, was stopped with `corosync-cfgtool -H`, as its systemd unit does.
        case shutDownByAdministrator(node: UInt32)
        /// Quorum was gained or lost.
        case quorum(Bool)
        /// `wait_for_all` withholds quorum.
        case waitingForAll(votes: Int, expected: Int)
        case tokenLate(milliseconds: Int)
        case tokenLost
        /// corosync got no CPU time. The line is written when the pause ends.
        case notScheduled(milliseconds: Int)
        case retransmitList(count: Int)
        case failedToReceive
        /// "Totem is unable to form a cluster".
        case gatherStuck
        case link(peer: UInt32, link: UInt8, isUp: Bool)
        /// knet uses the link from now on. After a very short break this is all that it logs. `peer` can be the writer.
        case linkEnabled(peer: UInt32, link: UInt8)
        /// knet also logs this for every peer at startup.
        case noActiveLinks(peer: UInt32)
        /// The data MTU of one link, or of all if `peer` is nil.
        case pathMTU(peer: UInt32?, link: UInt8?, bytes: Int)
        case mtuProblem(peer: UInt32?)
        /// A redundant ring of corosync 2.
        case ringFaulty(ring: UInt8, isFaulty: Bool)
        /// corosync lost its interface, or the kernel lost carrier on any interface.
        case interfaceDown
        case rejectedPacket(Rejection, address: String?)
        case configVersion(own: UInt64, highest: UInt64)
        /// In milliseconds.
        case timeouts(token: Int?, consensus: Int?)
        case killed(by: UInt32?)
        case quorumDevice(isReachable: Bool)
        /// votequorum waits for the quorum device to vote on a new ring.
        case quorumDeviceAwaited
        case fencing(target: String, FencingStep)
        /// sbd has stopped feeding the watchdog, which resets the host unless sbd recovers in time.
        case watchdogStarved(seconds: Int)
        /// sbd resets the host.
        case selfFenced(reason: String)
        /// Pacemaker's name for a node id.
        case peerNamed(node: UInt32, name: String)
        /// corosync reloaded its configuration.
        case reloaded
        /// systemd began to reboot or power off the host.
        case hostShuttingDown
        /// corosync or cman cannot use its configuration.
        case configRejected
        /// A daemon started with this version, or a package of this version was installed.
        case version(of: String, String, replacing: String? = nil)
        /// The last line of any program before a boot.
        case lastLine
        /// Ringbridge's guard killed corosync, because the relay had failed.
        case guardActed
        /// A departure that is reported by name, and without a ring.
        case peerLeft(name: String, isClean: Bool)
        /// A fence agent's own error message.
        case fenceAgentError
        case cman(CmanEvent)
        /// Also stands for rgmanager and fenced, which have the same duties.
        case pacemaker(PacemakerEvent)
        case trouble(HostTrouble)
        /// A warning or an error of a cluster daemon that matches no rule.
        case unrecognised
    }

    /// Nanoseconds since 1970-01-01 00:00 UTC.
    public var time: Int64
    /// The name of the writer's `LogHost`.
    public var host: String
    /// The writer's node id.
    public var node: UInt32?
    /// The file. A member of an archive is `ARCHIVE:MEMBER`.
    public var file: String
    /// The line in `file`, from 1.
    public var line: Int
    /// The message, not escaped.
    public var text: String
    public var kind: Kind
    public var level = Level.info
    /// How many lines it stands for, if repeats were folded into it.
    public var count = 1
    /// The frame, for a message that was captured instead of logged.
    public var frame: Int?
    /// Which of the logs in `file` has the line. Only the files of a supportconfig hold several.
    var section = 0

    public init(time: Int64, host: String, node: UInt32?, file: String, line: Int, text: String, kind: Kind) {
        self.time = time
        self.host = host
        self.node = node
        self.file = file
        self.line = line
        self.text = text
        self.kind = kind
    }
}
