import TotemNode
import TotemWire
import WireFormat

/// CLM, the cluster membership service of openais: every member describes itself on every ring
/// (docs/protocol/openais-services.md#clm). corosync 1 has no CLM, but does the same for compatibility. No member may
/// omit this, because openais aborts if EVT does not find a member in CLM.
struct ClusterMembershipService: Sendable {
    private let node: UInt32
    private let address: IPAddress?
    private let bootTime: UInt64
    private let isOpenais: Bool
    private var initialView: UInt64 = 0

    /// The service of the configured processor, among daemons of `generation`.
    init(of generation: TotemGeneration, _ configuration: ProcessorConfiguration) {
        node = configuration.totem.nodeID
        address = configuration.totem.addresses[node]?.first
        bootTime = configuration.bootTime
        isOpenais = generation == .openais080
    }

    /// Starts a new ring. A daemon's initial view is the sequence number of its first ring divided by four
    /// (docs/protocol/openais-services.md#clmnodejoin); corosync's stub always sends 0.
    mutating func initialise(ringSequence: UInt64) {
        if isOpenais, initialView == 0 { initialView = ringSequence / 4 }
    }

    /// Sends CLM's synchronisation message.
    func process(into outbox: inout Outbox) {
        outbox.add(CLMNodeJoin(nodeID: node, address: address, bootTime: bootTime, initialView: initialView))
    }
}
