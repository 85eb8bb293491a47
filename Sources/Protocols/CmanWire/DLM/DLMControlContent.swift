import WireFormat

// The bodies of dlm_controld's messages (docs/protocol/dlm-controld.md#messages).
extension DLMControlMessage {
    /// A protocol version.
    public struct Version: WireStructure {
        public var major: UInt16 = 0, minor: UInt16 = 0, patch: UInt16 = 0
        /// 1 in `daemonRun` if the sender has lockspace state.
        public var flags: UInt16 = 0

        public init() {}

        @inlinable
        public mutating func visit<V: WireVisitor>(_ visitor: inout V) throws(WireError) {
            try visitor.field("major", &major, order: .little, .decimal)
            try visitor.field("minor", &minor, order: .little, .decimal)
            try visitor.field("patch", &patch, order: .little, .decimal)
            try visitor.field("flags", &flags, order: .little, .flags([FlagLabel(1, "STATEFUL")]))
        }
    }

    /// The versions that a daemon supports and uses.
    public struct Versions: WireStructure {
        /// The highest versions of the daemon and kernel protocols that it supports.
        public var daemonMax = Version(), kernelMax = Version()
        /// The versions that it uses or proposes; zeros before the daemons agree.
        public var daemonRun = Version(), kernelRun = Version()

        public init() {}

        @inlinable
        public mutating func visit<V: WireVisitor>(_ visitor: inout V) throws(WireError) {
            try visitor.structure("daemon_max", &daemonMax)
            try visitor.structure("kernel_max", &kernelMax)
            try visitor.structure("daemon_run", &daemonRun)
            try visitor.structure("kernel_run", &kernelRun)
        }
    }

    /// A member of a lockspace.
    public struct Member: WireStructure {
        public var nodeID: UInt32 = 0

        public init() {}

        @inlinable
        public mutating func visit<V: WireVisitor>(_ visitor: inout V) throws(WireError) {
            try visitor.field("nodeid", &nodeID, order: .little, .decimal)
        }
    }

    /// A change in the membership of a lockspace, as its sender saw it.
    public struct Change: WireStructure {
        @usableFromInline var size: UInt32 = 32
        @usableFromInline var memberSize: UInt32 = 4
        /// How many changes the sender has completed in this lockspace.
        public var started: UInt32 = 0
        @usableFromInline var memberCount: UInt32 = 0
        /// How many nodes joined, were removed, and, of those removed, failed.
        public var joined: UInt32 = 0, removed: UInt32 = 0, failed: UInt32 = 0
        /// The members after the change.
        public var members: [Member] = []

        public init() {}

        @inlinable
        public mutating func visit<V: WireVisitor>(_ visitor: inout V) throws(WireError) {
            try visitor.field("ls_info_size", &size, order: .little, .decimal)
            try visitor.field("id_info_size", &memberSize, order: .little, .decimal)
            var count = UInt32(truncatingIfNeeded: members.count)
            try visitor.field("id_info_count", &count, order: .little, .decimal)
            try visitor.field("started_count", &started, order: .little, .decimal)
            try visitor.field("member_count", &memberCount, order: .little, .decimal)
            try visitor.field("joined_count", &joined, order: .little, .decimal)
            try visitor.field("remove_count", &removed, order: .little, .decimal)
            try visitor.field("failed_count", &failed, order: .little, .decimal)
            try visitor.list("members", &members, count: Int(count))
        }
    }

    /// An operation on a POSIX lock.
    public struct PosixLock: WireStructure {
        @usableFromInline var major: UInt32 = 0, minor: UInt32 = 0, patch: UInt32 = 0
        /// 1 lock, 2 unlock, 3 get, 4 cancel; 0 in messages about ownership.
        public var operation: UInt8 = 0
        /// 1 for a write lock.
        public var isExclusive: UInt8 = 0
        /// 1 if the process waits for the lock.
        public var waits: UInt8 = 0
        @usableFromInline var flags: UInt8 = 0
        /// The process.
        public var pid: UInt32 = 0
        /// Its node; in `plock_own` the new owner of the file.
        public var nodeID: UInt32 = 0
        @usableFromInline var result: Int32 = 0
        @usableFromInline var fileSystem: UInt32 = 0
        /// The inode.
        public var number: UInt64 = 0
        /// The first and last byte.
        public var start: UInt64 = 0, end: UInt64 = 0
        @usableFromInline var owner: UInt64 = 0

        public init() {}

        /// Name of an operation.
        public static func operationLabel(_ value: UInt64) -> StaticString? {
            switch value {
            case 1: "lock"
            case 2: "unlock"
            case 3: "get"
            case 4: "cancel"
            default: nil
            }
        }

        @inlinable
        public mutating func visit<V: WireVisitor>(_ visitor: inout V) throws(WireError) {
            try visitor.field("major", &major, order: .little, .decimal)
            try visitor.field("minor", &minor, order: .little, .decimal)
            try visitor.field("patch", &patch, order: .little, .decimal)
            try visitor.field("optype", &operation, .labelled(Self.operationLabel))
            try visitor.field("ex", &isExclusive)
            try visitor.field("wait", &waits)
            try visitor.field("flags", &flags, .flags([FlagLabel(1, "CLOSE")]))
            try visitor.field("pid", &pid, order: .little, .decimal)
            try visitor.field("nodeid", &nodeID, order: .little, .decimal)
            try visitor.field("rv", &result, order: .little, .decimal)
            try visitor.field("fsid", &fileSystem, order: .little, .hexadecimal)
            try visitor.field("number", &number, order: .little, .decimal)
            try visitor.field("start", &start, order: .little, .decimal)
            try visitor.field("end", &end, order: .little, .decimal)
            try visitor.field("owner", &owner, order: .little, .hexadecimal)
        }
    }

    /// A POSIX lock that a member hands to a joining node.
    public struct HeldLock: WireStructure {
        /// The first and last byte.
        public var start: UInt64 = 0, end: UInt64 = 0
        @usableFromInline var owner: UInt64 = 0
        /// The process and its node.
        public var pid: UInt32 = 0, nodeID: UInt32 = 0
        /// 1 for a write lock.
        public var isExclusive: UInt8 = 0
        /// 1 if it is not granted yet.
        public var isWaiting: UInt8 = 0
        @usableFromInline var pad1: UInt16 = 0
        @usableFromInline var pad: UInt32 = 0

        public init() {}

        @inlinable
        public mutating func visit<V: WireVisitor>(_ visitor: inout V) throws(WireError) {
            try visitor.field("start", &start, order: .little, .decimal)
            try visitor.field("end", &end, order: .little, .decimal)
            try visitor.field("owner", &owner, order: .little, .hexadecimal)
            try visitor.field("pid", &pid, order: .little, .decimal)
            try visitor.field("nodeid", &nodeID, order: .little, .decimal)
            try visitor.field("ex", &isExclusive)
            try visitor.field("waiter", &isWaiting)
            try visitor.field("pad1", &pad1, order: .little, .padding)
            try visitor.field("pad", &pad, order: .little, .padding)
        }
    }

    /// A file with its POSIX locks.
    public struct LockedFile: WireStructure {
        /// The inode.
        public var number: UInt64 = 0
        /// The node that owns the file's locks; 0 if all nodes keep them.
        public var owner: Int32 = 0
        @usableFromInline var flags: UInt32 = 0
        @usableFromInline var pad: UInt32 = 0
        public var locks: [HeldLock] = []

        public init() {}

        @inlinable
        public mutating func visit<V: WireVisitor>(_ visitor: inout V) throws(WireError) {
            try visitor.field("number", &number, order: .little, .decimal)
            try visitor.field("owner", &owner, order: .little, .decimal)
            var count = UInt32(truncatingIfNeeded: locks.count)
            try visitor.field("lock_count", &count, order: .little, .decimal)
            try visitor.field("flags", &flags, order: .little, .flags([FlagLabel(1, "CONTINUE")]))
            try visitor.field("pad", &pad, order: .little, .padding)
            try visitor.list("locks", &locks, count: Int(count))
        }
    }

    /// The result of fencing a node, or the notice that a joining node need not do startup fencing.
    public struct Fence: WireStructure {
        /// Names of the flags.
        public static let flagLabels = [
            FlagLabel(1, "FIPU"), FlagLabel(2, "CLEAR_STARTUP"), FlagLabel(4, "CLEAR_FIPU"),
        ]

        @usableFromInline var version: UInt32 = 0
        /// `flagLabels`.
        public var flags: UInt32 = 0
        /// The node that was fenced, or that is cleared.
        public var nodeID: UInt32 = 0
        /// 0, the exit status of the fence agent, or a negative error number.
        public var result: Int32 = 0
        /// In `fence_result`: the time, in seconds since 1970.
        public var time: UInt64 = 0
        @usableFromInline var unused: [UInt8] = []

        public init() {}

        @inlinable
        public mutating func visit<V: WireVisitor>(_ visitor: inout V) throws(WireError) {
            try visitor.field("version", &version, order: .little, .padding)
            try visitor.field("flags", &flags, order: .little, .flags(Self.flagLabels))
            try visitor.field("nodeid", &nodeID, order: .little, .decimal)
            try visitor.field("result", &result, order: .little, .labelled(DLMLabels.result))
            try visitor.field("walltime", &time, order: .little, .decimal)
            try visitor.field("unused", &unused, count: 1000, .padding)
        }
    }

    /// A command that `dlm_tool run` starts on the members.
    public struct Run: WireStructure {
        /// The node that is to run it; 0 for all.
        public var targetID: UInt32 = 0
        /// The node that started it.
        public var originID: UInt32 = 0
        @usableFromInline var pid: Int32 = 0
        /// In a reply: the command's result on the sender.
        public var result: Int32 = 0
        @usableFromInline var neededReplies: Int32 = 0, replies: Int32 = 0, failures: Int32 = 0
        @usableFromInline var flags: UInt32 = 0
        /// The id of the run, padded with NULs.
        public var uuid: [UInt8] = []

        public init() {}

        @inlinable
        public mutating func visit<V: WireVisitor>(_ visitor: inout V) throws(WireError) {
            try visitor.field("dest_nodeid", &targetID, order: .little, .decimal)
            try visitor.field("start_nodeid", &originID, order: .little, .decimal)
            try visitor.field("local_pid", &pid, order: .little, .decimal)
            try visitor.field("local_result", &result, order: .little, .decimal)
            try visitor.field("need_replies", &neededReplies, order: .little, .decimal)
            try visitor.field("reply_count", &replies, order: .little, .decimal)
            try visitor.field("fail_count", &failures, order: .little, .decimal)
            try visitor.field("flags", &flags, order: .little, .hexadecimal)
            try visitor.field("uuid", &uuid, count: 64, .text)
        }
    }
}
