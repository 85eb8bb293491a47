import ClusterTransport
import EngineKit
import KnetNode

extension NodeReport {
    init(_ state: NetworkState) {
        switch state {
        case .network(let isFaulty, let problems):
            self = NodeReport("network").with("faulty", isFaulty).with("problems", problems)
        case .link(let link):
            self = NodeReport("link").with("node", link.host).with("number", link.link).with("up", link.isUp)
                .with("microseconds", UInt64(clamping: link.latency.nanoseconds / 1000)).with(
                    "mtu",
                    UInt64(link.packetSize)
                )
        }
    }

    init(_ change: NetworkChange) {
        switch change {
        case .network(let number, let isFaulty):
            self = NodeReport("network").with("number", UInt64(number)).with("faulty", isFaulty)
        case .link(let number, let host, let isUp):
            self = NodeReport("link").with("node", host).with("number", number).with("up", isUp)
        }
    }
}
