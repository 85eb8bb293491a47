import Bridging
import ClusterServices
import TotemNode
import TotemWire
import WireFormat

/// How far the messages have come. This is the part of a `ResumeState` that any packet can change.
package struct MessageProgress: Sendable, Hashable, BitwiseCopyable {
    /// The last message of the ring that the bridge has accepted.
    var position: UInt32 = 0
    /// The ports on which something that it has accepted has not reached that side yet.
    var unfinishedOnLegacy = PortMask()
    var unfinishedOnRing = PortMask()
}

/// What a successor needs to continue the programs' messages (docs/internals/process-formats.md#the-checkpoint).
struct Checkpoint: WireStructure, Hashable {
    /// A process in the group of a port. Port 0 stands for `ListenerQuery.group`.
    struct Member: WireStructure, Hashable {
        var port: UInt8 = 0
        var process = CPGProcess(node: 0, pid: 0)

        mutating func visit<V: WireVisitor>(_ visitor: inout V) throws(WireError) {
            try visitor.field("port", &port)
            try visitor.field("node", &process.node)
            try visitor.field("pid", &process.pid)
        }
    }

    /// See `Bridge.interruptedPorts`.
    struct Interruption: WireStructure, Hashable {
        var node: UInt32 = 0
        var ports = PortMask()

        mutating func visit<V: WireVisitor>(_ visitor: inout V) throws(WireError) {
            try visitor.field("node", &node)
            try visitor.ports("ports", &ports)
        }
    }

    /// With more, the state might not fit into a heartbeat.
    private static let processLimit = 1024
    private static let versions: ClosedRange<UInt16> = 1...2

    var version = versions.upperBound
    var ring = TotemRingID(representative: 0, sequence: 0)
    var members: [UInt32] = []
    /// Zero if the ring had no quorum, and in version 1.
    var expectedVotes: UInt32 = 0
    var processes: [Member] = []
    var interruptions: [Interruption] = []
    /// Nil if the Totem proxies have to join like restarted daemons.
    var progress: MessageProgress?

    var isTooLarge: Bool { processes.count > Self.processLimit }

    mutating func visit<V: WireVisitor>(_ visitor: inout V) throws(WireError) {
        try visitor.field("version", &version)
        // `checkpointBytes` refuses whatever is not written back as it was read.
        if !Self.versions.contains(version) { version = Self.versions.upperBound }
        try visitor.field("representative", &ring.representative)
        try visitor.field("sequence", &ring.sequence)
        var address = ring.representativeAddress ?? TotemIPAddress()
        try visitor.structure("address", &address)
        ring.representativeAddress = address == TotemIPAddress() ? nil : address
        var count = UInt16(clamping: members.count)
        try visitor.field("member_count", &count)
        try visitor.list("members", &members, count: Int(count), .decimal)
        if visitor.includes(version > 1) { try visitor.field("expected_votes", &expectedVotes) }
        try visitor.countedList("processes", &processes)
        try visitor.countedList("interruptions", &interruptions)
        var hasProgress: UInt8 = progress == nil ? 0 : 1
        try visitor.field("has_progress", &hasProgress)
        guard visitor.includes(hasProgress != 0) else { return }
        var progress = progress ?? MessageProgress()
        try visitor.field("position", &progress.position)
        try visitor.ports("unfinished_on_legacy", &progress.unfinishedOnLegacy)
        try visitor.ports("unfinished_on_ring", &progress.unfinishedOnRing)
        self.progress = progress
    }
}

extension WireVisitor {
    mutating func ports(_ name: StaticString, _ mask: inout PortMask) throws(WireError) {
        var ports = mask.isEmpty ? [] : mask.ports.sorted()
        var count = UInt16(ports.count)
        try field("port_count", &count)
        try list(name, &ports, count: Int(count), .decimal)
        mask = PortMask(ports)
    }
}

extension ResumeState {
    /// They are kept apart from `bytes`, so that releases without a checkpoint can still resume. Bytes in any other
    /// format remove the checkpoint.
    public var checkpointBytes: [UInt8] {
        get { (try? checkpoint?.bytes()) ?? [] }
        set {
            let read = newValue.withUnsafeBytes { try? Checkpoint(reading: $0) }
            checkpoint = (try? read?.bytes()) == newValue ? read : nil
        }
    }

    package var progress: MessageProgress? {
        get { checkpoint?.progress }
        set { checkpoint?.progress = newValue }
    }
}
