import ClusterTransport
import Configuration
import LinuxRuntime
import Logging
import RelayConfiguration
import WireFormat

/// Manages the routing rules that redirect the daemon's packets to the relay, and verifies that the kernel follows
/// them.
struct RelayRouting {
    private var interceptions: [PortInterception]
    private let addresses: [IPAddress]
    private let logger: Logger
    private var failure: String?

    /// Whether the daemon's packets for some node escape the relay on every link.
    private(set) var isCutOff = false
    /// Problems that the administrator must fix.
    private(set) var problems: [String] = []

    init(_ setup: RelaySetup, logger: Logger) {
        interceptions = setup.settings.interceptions(beside: setup.node)
        addresses = setup.node.addresses + setup.node.links.filter { !setup.node.addresses.contains($0) }
        self.logger = logger
    }

    /// The index of the interface that has each of the node's addresses.
    var interfaces: [Int32?] { addresses.map { try? NetworkInterface.holding($0).interface.index } }

    /// Whether `establish` should be tried again although nothing has changed.
    var hasFailed: Bool { failure != nil }

    /// Adds missing rules, and moves them ahead of any rule that takes precedence. Returns true if packets may have
    /// escaped.
    mutating func establish(isRepair: Bool) -> Bool {
        var hadEscaped = false
        var current: String?
        for link in interceptions.indices {
            do throws(SystemCallError) {
                if try establish(link, isRepair: isRepair) { hadEscaped = true }
            } catch {
                current = "\(error)"
            }
        }
        let escaping = interceptions.map(\.escaping)
        if current == nil, let link = escaping.firstIndex(where: { !$0.isEmpty }) {
            current =
                """
                a routing rule of priority 0 diverts corosync's packets for \(escaping[link][0]) from the relay: give that rule a \
                higher priority number (see `ip rule`)
                """
        }
        if let current, current != failure { logger.error("\(current)") }
        failure = current
        isCutOff = (interceptions.first?.hosts.indices ?? 0..<0).contains { node in
            zip(interceptions, escaping).allSatisfy { $1.contains($0.hosts[node]) }
        }
        let missing = zip(addresses, interfaces).filter { $1 == nil }.map(\.0)
        problems =
            [failure].compactMap(\.self) + missing.map { "no interface of this node has its address \($0): restore it" }
        return hadEscaped
    }

    private mutating func establish(_ link: Int, isRepair: Bool) throws(SystemCallError) -> Bool {
        let missing = try interceptions[link].begin()
        let before = interceptions[link].priority
        if isRepair, !missing.isEmpty {
            logger.warning(
                "restored the missing routing rules for \(missing.map(\.description).joined(separator: ", "))"
            )
        }
        try interceptions[link].overtake()
        let priority = interceptions[link].priority
        if priority != before {
            logger.notice("another routing rule came first: moved the relay's rules to priority \(priority)")
        }
        return !missing.isEmpty || priority != before
    }

    /// Lets the daemon's packets go to the other hosts, except those that `kept` covers.
    mutating func remove(except kept: [PortInterception] = []) {
        failure = nil
        isCutOff = false
        problems = []
        for interception in interceptions {
            do throws(SystemCallError) {
                try interception.end(except: kept.filter { $0.port == interception.port }.flatMap(\.hosts))
            } catch {
                logger.error("\(error): upgraded nodes cannot reach this node until it is removed")
            }
        }
    }
}
