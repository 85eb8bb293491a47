import CLinuxNet
import Glibc
import LinuxRuntime
import WireFormat

/// Redirects this host's datagrams for one UDP port of other hosts to local sockets, with policy routing rules and
/// routes. Other traffic to those hosts is unaffected, and they notice nothing.
///
/// The kernel also drops IPv4 datagrams from those hosts that use the port, because it considers their source address
/// local. Needs CAP_NET_ADMIN and Linux 4.18.
public struct PortInterception: Sendable {
    /// Before the main table's rule, which has 32766.
    public static let standardPriority: Int32 = 5400

    /// The hosts whose port is intercepted.
    public let hosts: [IPAddress]
    public let port: UInt16
    /// The priority of the rules.
    public private(set) var priority = standardPriority
    private let source: IPAddress
    private let exempt: UInt16

    /// Intercepts datagrams from `source` to `port` of `hosts`, except those from port `exempt`. The routing table has
    /// the port's number.
    public init(from source: IPAddress, to hosts: [IPAddress], port: UInt16, exempt: UInt16) {
        self.source = source
        self.hosts = hosts
        self.port = port
        self.exempt = exempt
    }

    /// Adds the missing rules and routes. Returns the hosts that lacked any.
    @discardableResult
    public func begin() throws(SystemCallError) -> [IPAddress] {
        _ = try changeExemption(adds: true, priority: max(0, priority - 1))
        var missing: [IPAddress] = []
        for host in hosts {
            // The route first: a rule whose table is empty does nothing.
            let route = try changeRoute(adds: true, host)
            let rule = try changeRule(adds: true, host, priority: priority)
            if route || rule { missing.append(host) }
        }
        return missing
    }

    /// The hosts to which the kernel would still route such a datagram despite the rules.
    public var escaping: [IPAddress] { hosts.filter { route(to: $0) == 0 } }

    /// 1 if the route is local, 0 if it leads to another host, or the error that the sender would get.
    private func route(to host: IPAddress) -> Int32 {
        var source = linuxnet_address(source)
        var target = linuxnet_address(host)
        return linuxnet_route_is_local(&source, &target, port)
    }

    /// Whether another rule routes or rejects such a datagram first. Rejections do not count while the source address
    /// is missing, because the kernel then rejects every datagram.
    private var isOvertaken: Bool {
        let routes = hosts.map(route)
        return routes.contains(0)
            || (routes.contains { [EACCES, ENETUNREACH, EINVAL].contains(-$0) }
                && (try? NetworkInterface.holding(source)) != nil)
    }

    /// Moves the rules forward until no other rule comes first, or until they have priority 0.
    public mutating func overtake() throws(SystemCallError) {
        while priority > 0, isOvertaken {
            let previous = priority
            priority /= 2
            try begin()
            for host in hosts { _ = try changeRule(adds: false, host, priority: previous) }
            if previous > 1 { _ = try changeExemption(adds: false, priority: previous - 1) }
        }
    }

    /// Removes the rules and routes for these hosts and this port, including those left by an earlier process. Those of
    /// `kept` remain.
    public func end(except kept: [IPAddress] = []) throws(SystemCallError) {
        for host in hosts where !kept.contains(host) {
            while try changeRule(adds: false, host, priority: -1) {}
            while try changeRoute(adds: false, host) {}
        }
        while kept.isEmpty, try changeExemption(adds: false, priority: -1) {}
    }

    private func changeRoute(adds: Bool, _ host: IPAddress) throws(SystemCallError) -> Bool {
        var address = linuxnet_address(host)
        return try check(
            linuxnet_local_route_change(adds ? 1 : 0, &address, UInt32(port)),
            adds,
            "the route",
            "\(host)"
        )
    }

    private func changeRule(adds: Bool, _ host: IPAddress, priority: Int32) throws(SystemCallError) -> Bool {
        var address = linuxnet_address(host)
        return try check(
            linuxnet_port_rule_change(adds ? 1 : 0, &address, port, UInt32(port), priority),
            adds,
            "the rule",
            "\(host)"
        )
    }

    /// Older kernels check the source of an incoming datagram without swapping its ports, and would drop those from
    /// port `exempt` too.
    private func changeExemption(adds: Bool, priority: Int32) throws(SystemCallError) -> Bool {
        guard source.family == .ipv4 else { return false }
        return try check(
            linuxnet_port_exemption_change(adds ? 1 : 0, 4, exempt, port, priority),
            adds,
            "the rule",
            "probes"
        )
    }

    /// False when there was nothing to change.
    private func check(_ result: Int32, _ adds: Bool, _ what: String, _ whose: @autoclosure () -> String)
        throws(SystemCallError) -> Bool
    {
        guard adds ? result != -EEXIST : result != -ENOENT && result != -ESRCH else { return false }
        try SystemCallError.check(result, "\(adds ? "add" : "remove") \(what) for UDP port \(port) of \(whose())")
        return true
    }
}
