import CmanTools
import UpgradeDriver
import WireFormat

/// The clients for which prepare.sh opens the services' ports on one node: those that its old firewall has admitted.
struct PortOpenings {
    struct Opening {
        var port: UInt16
        var transport: PacketFilter.Transport
        /// The section and the key in nfs.conf, if prepare.sh assigns the port.
        var setting: [String] = []
        /// For `open_port`: `any`, or networks. A comma and an address follow one that may reach only that address.
        var sources: [String] = []
        /// Whether the old firewall has kept any client out.
        var isRestricted = true
        /// Whether it has admitted no other clients than `sources`.
        var isExact = false

        var name: String { "\(port)/\(transport.rawValue)" }
    }

    /// Each becomes a rule of the new firewall.
    private static let networkLimit = 200

    private(set) var all: [Opening] = []
    /// That from which statd notifies the clients, if the site has fixed it.
    private(set) var outgoingPort: UInt16?
    private let filters: [IPAddress.Family: PacketFilter]
    private let hasIPv6: Bool

    /// `firewall` is nil if no record has it.
    init(of node: String, in plan: UpgradePlan, services: [RecordedService], firewall: SystemSurvey.Firewall?) {
        filters = [
            .ipv4: PacketFilter(rules: firewall?.ipv4.rules, routes: firewall?.ipv4.routes, of: .ipv4),
            .ipv6: PacketFilter(rules: firewall?.ipv6.rules, routes: firewall?.ipv6.routes, of: .ipv6),
        ]
        let services = services.filter { $0.nodes.contains(node) }
        func addresses(of services: [RecordedService]) -> [IPAddress] {
            let measured = plan.addresses.filter { address in services.contains { $0.name == address.service } }
            return Set((services.flatMap(\.addresses) + measured.map(\.address)).compactMap { IPAddress($0) }).sorted()
        }
        let own = (plan.cman?.nodes[node]?.addresses ?? []).filter { !$0.hasPrefix("fe80:") }
        hasIPv6 = (own.compactMap { IPAddress($0) } + addresses(of: services)).contains {
            $0.family == .ipv6 && !$0.isLoopback
        }

        let nfs = services.filter(\.servesNFS3)
        let nfsPorts = nfs.isEmpty ? [] : [ServiceAddress.Port.rpcbind, ServiceAddress.Port.nfs]
        for port in Set(services.flatMap(\.ports) + nfsPorts).sorted() {
            let users = services.filter { $0.ports.contains(port) || $0.servesNFS3 && nfsPorts.contains(port) }
            add(Opening(port: port, transport: .tcp), formerly: port, at: addresses(of: users))
        }
        guard !nfs.isEmpty else { return }
        let rpcbind = ServiceAddress.Port.rpcbind
        add(Opening(port: rpcbind, transport: .udp), formerly: rpcbind, at: addresses(of: nfs))
        // A firewall between the clients and the nodes may know the site's own ports.
        let fixed = firewall?.nfsPorts ?? [:]
        let taken = Set(fixed.values)
        for (variable, usual) in Self.nfsHelpers {
            var opening = usual
            while taken.contains(opening.port) { opening.port += 1 }
            opening.port = fixed[variable] ?? opening.port
            add(opening, formerly: fixed[variable] ?? PacketFilter.anyPort, at: addresses(of: nfs))
        }
        outgoingPort = fixed["STATD_OUTGOING_PORT"]
    }

    /// By their variable in the old /etc/sysconfig/nfs, with the ports for a site that has fixed none.
    private static var nfsHelpers: KeyValuePairs<String, Opening> {
        [
            "MOUNTD_PORT": Opening(port: 20048, transport: .tcp, setting: ["mountd", "port"]),
            "MOUNTD_PORT": Opening(port: 20048, transport: .udp, setting: ["mountd", "port"]),
            "STATD_PORT": Opening(port: 662, transport: .tcp, setting: ["statd", "port"]),
            "STATD_PORT": Opening(port: 662, transport: .udp, setting: ["statd", "port"]),
            "LOCKD_TCPPORT": Opening(port: 32803, transport: .tcp, setting: ["lockd", "port"]),
            "LOCKD_UDPPORT": Opening(port: 32769, transport: .udp, setting: ["lockd", "udp-port"]),
        ]
    }

    /// The ports whose old rules cannot be carried over in full.
    var inexact: [String] { all.filter { !$0.isExact }.map(\.name) }

    /// What the old firewall has kept clients from. A service may have ports that `plan` does not know, as with UDP.
    var restricted: [String] {
        let known = all.filter(\.isRestricted).map(\.name)
        let hasFirewall = filters.contains { ($0.key == .ipv4 || hasIPv6) && $0.value.refusesAnything }
        return known.isEmpty && hasFirewall ? ["some ports"] : known
    }

    private mutating func add(_ blank: Opening, formerly port: UInt16, at addresses: [IPAddress]) {
        var opening = blank
        opening.isExact = true
        opening.isRestricted = false
        var isOpenToAll = true
        for (family, filter) in filters.sorted(by: { $0.key < $1.key }) {
            func admission(at address: IPAddress?) -> PacketFilter.Admission {
                filter.admission(to: .init(port: port, transport: blank.transport, address: address))
            }
            let general = admission(at: nil)
            isOpenToAll = isOpenToAll && general.certain.isAll
            // Without an address, the old system had no such clients, whatever its rules say.
            guard family == .ipv4 || hasIPv6 else { continue }
            opening.isRestricted = opening.isRestricted || !general.certain.isAll
            opening.sources += general.certain.networks
            if addresses.isEmpty, general.certain != general.possible { opening.isExact = false }
            for address in addresses where address.family == family {
                let own = admission(at: address)
                opening.sources += own.certain.subtracting(general.certain).networks.map { "\($0),\(address)" }
                if own.certain != own.possible { opening.isExact = false }
            }
        }
        if isOpenToAll { opening.sources = ["any"] }
        if opening.sources.count > Self.networkLimit { (opening.sources, opening.isExact) = ([], false) }
        all.append(opening)
    }
}
