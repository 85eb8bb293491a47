import ClusterTransport
import Configuration
import LinuxRuntime
import RelayConfiguration
import WireFormat

/// The sockets through which relays probe the daemons' own port on each link. They make the kernel inspect every UDP
/// datagram, so they are open only from the first probe until the bypass.
final class LinkProbes {
    private let ends: [Endpoint]
    private let others: [RelaySettings.Node]
    private let relayPort: UInt16
    private let registry: EventLoop.Registry
    private let firstToken: UInt64
    private var taps: [PortTap?]

    /// Why the last socket could not be opened.
    private(set) var failure: SystemCallError?

    /// `ends` are the daemon's endpoints, one per link. The socket of link n is registered as `firstToken` + n.
    init(
        ends: [Endpoint],
        others: [RelaySettings.Node],
        relayPort: UInt16,
        registry: EventLoop.Registry,
        firstToken: UInt64
    ) {
        self.ends = ends
        self.others = others
        self.relayPort = relayPort
        self.registry = registry
        self.firstToken = firstToken
        taps = ends.map { _ in nil }
    }

    /// Sends `datagram` to the node at `index`. A lost probe shows up as a blocked path.
    func send(_ datagram: UnsafeRawBufferPointer, to index: Int, link: Int) {
        if taps[link] == nil {
            do throws(SystemCallError) {
                let tap = try PortTap(ends[link], sourcePort: relayPort)
                try registry.watch(tap.descriptor, as: EventLoop.Token(rawValue: firstToken + UInt64(link)))
                taps[link] = tap
                failure = nil
            } catch {
                failure = error
            }
        }
        _ = taps[link]?.send(datagram, to: others[index].links[link])
    }

    /// Calls `body` with the datagrams that other nodes sent on `link`.
    func receive(link: Int, _ body: (UnsafeRawBufferPointer, _ node: UInt32) -> Void) {
        taps[link]?.receive { datagram, source in
            if let node = others.first(where: { $0.links[link] == source }) { body(datagram, node.id) }
        }
    }

    func close() {
        taps = ends.map { _ in nil }
        failure = nil
    }
}
