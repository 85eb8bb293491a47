import CLinuxNet
import Glibc
import LinuxRuntime
import WireFormat

/// A bound, non-blocking UDP socket, closed with its last reference.
public final class DatagramSocket: Sendable {
    /// The socket's purpose, which determines its options.
    public enum Role: Sendable {
        /// Receives the datagrams of a group address; several sockets of this host may share one.
        case group
        /// Sends all packets of one node, including broadcasts, and receives its unicasts.
        case node
        /// Bound to another host's address, to send and receive on its behalf. Needs CAP_NET_ADMIN and a route that
        /// redirects the datagrams to this host (`PortInterception`).
        case otherHost
    }

    public let descriptor: FileDescriptor
    /// The bound address and port.
    public let local: Endpoint
    /// Nil if the socket does not use multicast.
    private let multicasting: Multicasting?

    private enum Multicasting: Sendable {
        case receives(interface: String)
        case sends(interface: String, hops: Int32, loops: Bool)
    }

    /// A socket bound to `local`; port 0 lets the kernel choose one. A link-local address needs its `interface`.
    public convenience init(bindingTo local: Endpoint, role: Role, on interface: NetworkInterface? = nil)
        throws(SystemCallError)
    {
        try self.init(bindingTo: local, role: role, on: interface, nil)
    }

    /// A socket that takes over from one that was opened in the same way by a process of this user, which need not have
    /// exited yet. The address need not be on an interface yet.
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

    /// Enables receive timestamps. For earlier datagrams, the kernel reports the time of the query instead.
    package func noteArrivals() { _ = latestArrival }

    /// The arrival time of the datagram read last, in nanoseconds since 1970; nil before the first one. Needs
    /// `noteArrivals`.
    package var latestArrival: Int64? {
        let time = linuxnet_udp_arrival(descriptor.number)
        return time > 0 ? time : nil
    }

    /// Disables IP fragmentation, which would let an oversized path MTU probe through.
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

    /// Lets the kernel coalesce consecutive datagrams of one sender; `ReceiveBatch.eachPart` splits them again. An old
    /// kernel continues to deliver them singly.
    package func receiveTogether(_ isWanted: Bool = true) {
        _ = linuxnet_udp_receive_together(descriptor.number, isWanted ? 1 : 0)
    }

    /// A socket that receives the datagrams for `group` on `interface`. It joins a multicast group; a broadcast address
    /// needs no setup.
    public static func receivingGroup(_ group: Endpoint, on interface: NetworkInterface) throws(SystemCallError)
        -> DatagramSocket
    {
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

    /// The socket of a node at `local`, whose multicasts leave through `interface` with a hop limit of `hops`. With
    /// `loops` they are looped back for other nodes on this host.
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

    /// Sets up multicast again on the interface that now has the configured name, and returns false while there is
    /// none. A network restart recreates bonds, bridges and VLANs with a new index and without their group memberships.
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
