import BridgeConfiguration
import BridgeDecisions
import ClusterTransport
import Configuration
import Glibc

/// Where the files differ, a node counts with its lower votes and the cluster with its higher total. `two_node` is
/// ignored, because it gives quorum to both halves.
extension BridgeSettings {
    var certainVotes: [UInt32: UInt32] {
        Dictionary(uniqueKeysWithValues: nodes.map { ($0.id, min(UInt32($0.legacyVotes), $0.totemVotes)) })
    }

    var majority: UInt32 {
        let total = max(
            nodes.reduce(UInt64(clusterConf.quorumDiskVotes)) { $0 + UInt64($1.legacyVotes) },
            UInt64(clusterConf.expectedVotes),
            corosyncConf.nodes.reduce(0) { $0 + UInt64($1.votes) }
        )
        return UInt32(clamping: total / 2 + 1)
    }
}

extension FencingMachine.Rules {
    init(_ settings: BridgeSettings, plan: FencePlan) {
        self.init(
            votes: settings.certainVotes,
            majority: settings.majority,
            methods: plan.methods.mapValues(\.count),
            delay: settings.fencingDelay
        )
    }
}

extension NetworkInterface {
    /// Whether the interface is up and has a carrier. Unlike a netlink dump, this request does not wait for the
    /// kernel's routing lock, so the event loop may make it.
    var hasLink: Bool {
        let descriptor = socket(AF_UNIX, Int32(SOCK_DGRAM.rawValue | SOCK_CLOEXEC.rawValue), 0)
        guard descriptor >= 0 else { return false }
        defer { close(descriptor) }
        var request = ifreq()
        withUnsafeMutableBytes(of: &request.ifr_ifrn) { $0.copyBytes(from: name.utf8.prefix($0.count - 1)) }
        guard ioctl(descriptor, UInt(SIOCGIFFLAGS), &request) == 0 else { return false }
        return Int(request.ifr_ifru.ifru_flags) & Int(IFF_RUNNING) != 0
    }
}
