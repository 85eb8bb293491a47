import BridgeConfiguration
import BridgeDecisions
import ClusterTransport
import Configuration
import Glibc
import UpgradeModel

extension BridgeSettings {
    /// Before any node has been seen.
    var votes: PresentVotes {
        let expected = max(
            nodes.reduce(UInt64(clusterConf.quorumDiskVotes)) { $0 + UInt64($1.legacyVotes) },
            UInt64(clusterConf.expectedVotes),
            corosyncConf.nodes.reduce(0) { $0 + UInt64($1.votes) }
        )
        return PresentVotes(
            configured: Dictionary(uniqueKeysWithValues: nodes.map { ($0.id, UInt32($0.legacyVotes)) }),
            assumed: Dictionary(uniqueKeysWithValues: nodes.map { ($0.id, $0.totemVotes) }),
            expected: expected
        )
    }
}

extension FencingMachine.Rules {
    init(_ settings: BridgeSettings, plan: FencePlan) {
        self.init(votes: settings.votes, methods: plan.methods.mapValues(\.count), delay: settings.fencingDelay)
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
