import EngineKit

/// The settings of one half of a gateway.
public struct GatewayConfiguration: Sendable {
    /// The name of this half's ring, of at most 255 bytes.
    public let ring: String
    /// At most 255 names of 1 to 128 bytes, in the order of their bytes.
    public let groups: [String]
    /// The bound, in bytes, of each direction's queue.
    public var queueLimit = 64 << 20
    /// Whether messages from the far ring are prefixed with their original sender.
    public var addsHeader = false
    /// The silence after which a connection counts as broken.
    public var timeout = Interval.seconds(10)

    public init(ring: String, groups: [String]) {
        self.ring = ring
        self.groups = groups.sorted { $0.utf8.lexicographicallyPrecedes($1.utf8) }
    }
}

/// Programs whose CPG groups need one total order, which a gateway cannot give.
public enum OrderedProgram: String, Sendable {
    case pacemaker = "Pacemaker"
    case dlm = "the DLM"
    case pmxcfs

    /// The program that uses `group`, if any. These programs count the terminating zero byte as part of the name.
    public init?(group: String) {
        let name = String(decoding: group.utf8.prefix { $0 != 0 }, as: UTF8.self)
        if ["pacemakerd", "pcmk", "crmd", "cib", "attrd", "stonith-ng"].contains(name) || name.hasPrefix("pacemaker-") {
            self = .pacemaker
        } else if name.hasPrefix("dlm:") {
            self = .dlm
        } else if name.hasPrefix("pve_dcdb") || name.hasPrefix("pve_kvstore") {
            self = .pmxcfs
        } else {
            return nil
        }
    }

    /// Whether it fences a node of the nodelist that it has not seen, as a gateway's would be.
    var fencesAtStartup: Bool { self != .pmxcfs }
}

/// An event of one half of a gateway.
public enum GatewayEvent: Sendable, Equatable {
    /// It has joined all groups.
    case established
    /// The far half's hello was accepted.
    case connected(ring: String)
    /// The queue is full, and messages are dropped until it is half empty.
    case overflowing
    /// A gap in the messages from this ring (`isOutgoing`), or to it. `lost` is 0 if their number is unknown.
    case gap(GapReason, isOutgoing: Bool, lost: UInt64)
    /// Another gateway carries `group`. This one is leaving the ring.
    case rival(node: UInt32, group: String)
    /// A program runs in the ring that would fence the gateway's node. The gateway is leaving the ring.
    case fencer(OrderedProgram, node: UInt32)
}
