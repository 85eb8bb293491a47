import CLinuxNet
import Glibc
import LinuxRuntime
import WireFormat

/// Has this host's own datagrams to one UDP port of other hosts come to sockets of this host, by rules and routes of the kernel. Whatever
/// else goes to those hosts is left alone, and the hosts notice nothing.
///
/// The kernel also drops IPv4 datagrams that come from one of the hosts and use that port: to its eyes they have an address of this host.
/// Needs CAP_NET_ADMIN and Linux 4.18.
public struct PortInterception: Sendable {
    /// Before the main table's rule, which has 32766.
    public static let standardPriority: Int32 = 5400

    /// Their addresses.
    public let hosts: [IPAddress]
    /// The port.
    public let port: UInt16
    /// The priority of the rules.
    public private(set) var priority = standardPriority
    private let source: IPAddress
    private let exempt: UInt16

    /// Datagrams from `source` to `port` of `hosts`, unless they come from port `exempt`. The routes stand in a table that has the port's
    /// number.
    public init(from source: IPAddress, to hosts: [IPAddress], port: UInt16, exempt: UInt16) {
        self.source = source
        self.hosts = hosts
        self.port = port
        self.exempt = exempt
    }

    /// Adds the rules and routes that are missing. Returns the hosts that lacked some.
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

    /// The hosts to which the kernel says that it would send such a datagram in spite of the rules.
    public var escaping: [IPAddress] { hosts.filter { route(to: $0) == 0 } }

    /// 1 to this host, 0 to another, or the error that the sender would get.
    private func route(to host: IPAddress) -> Int32 {
        var (source, target) = (linuxnet_address(source), linuxnet_address(host))
        return linuxnet_route_is_local(&source, &target, port)
    }

    /// Whether another rule routes or rejects such a datagram first. Without the source address, every one is rejected.
    private var isOvertaken: Bool {
        let routes = hosts.map(route)
        return routes.contains(0)
            || (routes.contains { [EACCES, ENETUNREACH, EINVAL].contains(-$0) } && (try? NetworkInterface.holding(source)) != nil)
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

    /// Removes every rule and route of these hosts and this port, also those that an earlier process has left, except those of `kept`.
    public func end(except kept: [IPAddress] = []) throws(SystemCallError) {
        for host in hosts where !kept.contains(host) {
            while try changeRule(adds: false, host, priority: -1) {}
            while try changeRoute(adds: false, host) {}
        }
        while kept.isEmpty, try changeExemption(adds: false, priority: -1) {}
    }

    private func changeRoute(adds: Bool, _ host: IPAddress) throws(SystemCallError) -> Bool {
        var address = linuxnet_address(host)
        return try check(linuxnet_local_route_change(adds ? 1 : 0, &address, UInt32(port)), adds, "the route", "\(host)")
    }

    private func changeRule(adds: Bool, _ host: IPAddress, priority: Int32) throws(SystemCallError) -> Bool {
        var address = linuxnet_address(host)
        return try check(linuxnet_port_rule_change(adds ? 1 : 0, &address, port, UInt32(port), priority), adds, "the rule", "\(host)")
    }

    /// Older kernels check the source of an incoming datagram without swapping its ports, and would drop those from port `exempt` too.
    private func changeExemption(adds: Bool, priority: Int32) throws(SystemCallError) -> Bool {
        guard source.family == .ipv4 else { return false }
        return try check(linuxnet_port_exemption_change(adds ? 1 : 0, 4, exempt, port, priority), adds, "the rule", "probes")
    }

    /// False when there was nothing to change.
    private func check(_ result: Int32, _ adds: Bool, _ what: String, _ whose: @autoclosure () -> String) throws(SystemCallError) -> Bool {
        guard adds ? result != -EEXIST : result != -ENOENT && result != -ESRCH else { return false }
        try SystemCallError.check(result, "\(adds ? "add" : "remove") \(what) for UDP port \(port) of \(whose())")
        return true
    }
}
