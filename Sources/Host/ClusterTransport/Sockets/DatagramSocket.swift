import CLinuxNet
import Glibc
import LinuxRuntime
import WireFormat

/// A bound, non-blocking UDP socket, closed with its last reference.
public final class DatagramSocket: Sendable {
    /// What it is for; decides the options.
    public enum Role: Sendable {
        /// Receives the datagrams of a group address; several sockets of this host may share one.
        case group
        /// Sends everything of one node, broadcasts included, and receives what is addressed to it.
        case node
        /// Speaks for another host, whose address it is bound to: needs CAP_NET_ADMIN, and a route that brings datagrams here
        /// (`PortInterception`).
        case otherHost
    }

    /// Its descriptor.
    public let descriptor: FileDescriptor
    /// What it is bound to.
    public let local: Endpoint
    /// How it takes part in multicasts; nil when it does not.
    private let multicasting: Multicasting?

    private enum Multicasting: Sendable {
        case receives(interface: String)
        case sends(interface: String, hops: Int32, loops: Bool)
    }

    /// A socket bound to `local`; port 0 lets the kernel choose one. A link-local address needs its `interface`.
    public convenience init(bindingTo local: Endpoint, role: Role, on interface: NetworkInterface? = nil) throws(SystemCallError) {
        try self.init(bindingTo: local, role: role, on: interface, nil)
    }

    /// A socket that takes over from one that was opened in the same way by a process of this user, which need not have exited yet.
    /// The address need not be on an interface yet.
    package convenience init(takingOver local: Endpoint, role: Role) throws(SystemCallError) {
        try self.init(bindingTo: local, role: role, on: nil, nil, options: LINUXNET_HANDOVER)
    }

    private init(
        bindingTo local: Endpoint,
        role: Role,
        on interface: NetworkInterface?,
        _ multicasting: Multicasting?,
        options extra: Int32 = 0
    ) throws(SystemCallError) {
        self.multicasting = multicasting
        var address = linuxnet_address(local.address)
        let options =
            switch role {
            case .group: LINUXNET_SHARED
            case .node: LINUXNET_BROADCAST
            case .otherHost: LINUXNET_TRANSPARENT
            }
        let number = try SystemCallError.check(
            linuxnet_udp_open(&address, local.port, options | extra, interface?.index ?? 0),
            "bind a UDP socket to \(local)"
        )
        descriptor = FileDescriptor(owning: number)
        let port = try SystemCallError.check(linuxnet_udp_port(number), "get the port of a socket")
        self.local = Endpoint(local.address, UInt16(truncatingIfNeeded: port))
    }

    /// Has the kernel note when datagrams come. Of those before, it tells the time of the question instead.
    package func noteArrivals() { _ = latestArrival }

    /// When the datagram that was read last came to this host, in nanoseconds since 1970, after `noteArrivals`; nil before one has.
    package var latestArrival: Int64? {
        let time = linuxnet_udp_arrival(descriptor.number)
        return time > 0 ? time : nil
    }

    /// Has the kernel split none of its packets: a probe of the path MTU would come through in pieces.
    package func keepPacketsWhole() throws(SystemCallError) {
        let isIPv4 = local.address.family == .ipv4
        var mode = isIPv4 ? IP_PMTUDISC_PROBE : IPV6_PMTUDISC_PROBE
        let result = setsockopt(
            descriptor.number,
            Int32(isIPv4 ? IPPROTO_IP : IPPROTO_IPV6),
            isIPv4 ? IP_MTU_DISCOVER : IPV6_MTU_DISCOVER,
            &mode,
            socklen_t(MemoryLayout<Int32>.size)
        )
        guard result == 0 else { throw SystemCallError("disable fragmentation on \(local)", code: errno) }
    }

    /// Lets the kernel hand over datagrams together that one sender sent one after the other: `ReceiveBatch.eachPart` takes them apart. An old
    /// kernel goes on with single ones.
    package func receiveTogether(_ isWanted: Bool = true) { _ = linuxnet_udp_receive_together(descriptor.number, isWanted ? 1 : 0) }

    /// The socket that receives what goes to `group` on `interface`. A multicast group is joined; a broadcast address needs
    /// nothing.
    public static func receivingGroup(_ group: Endpoint, on interface: NetworkInterface) throws(SystemCallError) -> DatagramSocket {
        let isMulticast = group.address.isMulticast
        let socket = try DatagramSocket(
            bindingTo: group,
            role: .group,
            on: interface,
            isMulticast ? .receives(interface: interface.name) : nil
        )
        try socket.configureMulticasts(on: interface)
        return socket
    }

    /// The socket of a node at `local`, whose multicasts leave through `interface` with a hop limit of `hops`. With `loops` they come
    /// back to this host, because other nodes may live here.
    public static func node(
        at local: Endpoint,
        on interface: NetworkInterface,
        hops: Int,
        loops: Bool = true
    ) throws(SystemCallError) -> DatagramSocket {
        let socket = try DatagramSocket(
            bindingTo: local,
            role: .node,
            on: interface,
            .sends(interface: interface.name, hops: Int32(hops), loops: loops)
        )
        try socket.configureMulticasts(on: interface)
        return socket
    }

    private func configureMulticasts(on interface: NetworkInterface) throws(SystemCallError) {
        var address = linuxnet_address(local.address)
        switch multicasting {
        case nil: break
        case .receives:
            let result = linuxnet_group_join(descriptor.number, &address, interface.index)
            guard -result != EADDRINUSE else { return }
            try SystemCallError.check(result, "join \(local.address) on \(interface.name)")
        case .sends(_, let hops, let loops):
            try SystemCallError.check(
                linuxnet_group_send(descriptor.number, &address, interface.index, hops, loops ? 1 : 0),
                "send multicasts of \(local) through \(interface.name)"
            )
        }
    }

    /// Takes part in multicasts on the interface that has the name now. A device that is made anew, as a restart of the network does it with
    /// bonds, bridges and VLANs, has another number, and the kernel has forgotten who was in its groups. False while there is none.
    package func renewMulticasts() -> Bool {
        let name: String
        switch multicasting {
        case nil: return true
        case .receives(let interface), .sends(let interface, _, _): name = interface
        }
        do throws(SystemCallError) {
            try configureMulticasts(on: NetworkInterface(named: name))
            return true
        } catch {
            return false
        }
    }
}
