import WireFormat

/// One rule of iptables, as it treats the first packet that a client on another host sends to a port.
struct FilterRule {
    private enum Condition {
        case source(AddressSet)
        case destination(AddressSet)
        case transport(PacketFilter.Transport)
        case ports([ClosedRange<UInt16>])
        case constant(Bool)
        case unknown
    }

    /// Their options alone decide whether they match.
    private static let knownModules: Set<Substring> = [
        "tcp", "udp", "multiport", "state", "conntrack", "comment", "iprange", "addrtype", "pkttype",
    ]

    /// Nil if the rule only counts packets.
    private(set) var target: Substring?
    /// Whether the rest of its chain is skipped when the target returns.
    private(set) var isGoto = false
    private var conditions: [(condition: Condition, isNegated: Bool)] = []

    /// `words` follow the chain's name.
    init(_ words: ArraySlice<Substring>, of family: IPAddress.Family, routes: Routes?) {
        var rest = words
        var isNegated = false
        func value() -> Substring {
            // Before iptables 1.4.3, the mark follows its option.
            if rest.first == "!" {
                rest.removeFirst()
                isNegated = true
            }
            return rest.popFirst() ?? ""
        }
        while let option = rest.popFirst() {
            if option == "!" {
                isNegated = true
                continue
            }
            if ["-j", "--jump", "-g", "--goto"].contains(option) {
                target = value()
                isGoto = ["-g", "--goto"].contains(option)
            } else {
                let condition = Self.condition(option, value: value, of: family, routes: routes)
                conditions.append((condition, isNegated))
            }
            isNegated = false
        }
    }

    /// The value of an unknown option counts as one more unknown option.
    private static func condition(
        _ option: Substring,
        value: () -> Substring,
        of family: IPAddress.Family,
        routes: Routes?
    ) -> Condition {
        func list() -> Set<String> { Set(value().split(separator: ",").map { $0.uppercased() }) }
        switch option {
        case "-s", "--source", "--src-range": return AddressSet(value(), of: family).map { .source($0) } ?? .unknown
        case "-d", "--destination", "--dst-range":
            return AddressSet(value(), of: family).map { .destination($0) } ?? .unknown
        case "-i", "--in-interface":
            let name = value()
            return name == "lo" ? .constant(false) : routes.map { .source($0.sources(on: name)) } ?? .unknown
        case "-p", "--protocol":
            switch value().lowercased() {
            case "tcp", "6": return .transport(.tcp)
            case "udp", "17": return .transport(.udp)
            case let name: return .constant(name == "all" || name == "0")
            }
        case "--dport", "--dports", "--destination-port", "--destination-ports":
            return ports(value()).map { .ports($0) } ?? .unknown
        case "--sport", "--sports", "--source-port", "--source-ports":
            return ports(value()).map { .constant($0.contains { $0.contains(PacketFilter.anyPort) }) } ?? .unknown
        case "--state", "--ctstate":
            let states = list()
            guard !states.contains("NEW") else { return .constant(true) }
            return states.isSubset(of: ["ESTABLISHED", "RELATED", "INVALID"]) ? .constant(false) : .unknown
        case "--tcp-flags":
            let examined = list()
            return .constant(list() == (examined.isDisjoint(with: ["SYN", "ALL"]) ? ["NONE"] : ["SYN"]))
        case "--dst-type", "--pkt-type":
            let types = list()
            return .constant(types.contains("LOCAL") || option == "--pkt-type" && types == ["UNICAST"])
        case "-m", "--match": return knownModules.contains(value()) ? .constant(true) : .unknown
        case "--comment", "--reject-with":
            _ = value()
            return .constant(true)
        case "--syn": return .constant(true)
        case "-f", "--fragment": return .constant(false)
        default: return .unknown
        }
    }

    /// Nil if a port has a name instead of its number.
    private static func ports(_ text: Substring) -> [ClosedRange<UInt16>]? {
        var ranges: [ClosedRange<UInt16>] = []
        for part in text.split(separator: ",") {
            let ends = part.split(separator: ":", omittingEmptySubsequences: false)
            guard let first = ends[0].isEmpty ? 0 : UInt16(ends[0]),
                let last = ends[ends.count - 1].isEmpty ? .max : UInt16(ends[ends.count - 1]), first <= last
            else { return nil }
            ranges.append(first...last)
        }
        return ranges
    }

    /// The sources that it may match, and whether it certainly does.
    func match(_ target: PacketFilter.Target, of family: IPAddress.Family) -> (sources: AddressSet, isCertain: Bool)? {
        var sources: [AddressSet] = []
        var isCertain = true
        for (condition, isNegated) in conditions {
            let holds: Bool?
            switch condition {
            case .source(let set):
                sources.append(isNegated ? set.inverted : set)
                continue
            case .destination(let set): holds = set.isAll ? true : target.address.map(set.contains)
            case .transport(let transport): holds = transport == target.transport
            case .ports(let ranges): holds = ranges.contains { $0.contains(target.port) }
            case .constant(let value): holds = value
            case .unknown: holds = nil
            }
            if holds == isNegated { return nil }
            isCertain = isCertain && holds != nil
        }
        return (sources.reduce(AddressSet(allOf: family)) { $0.intersection($1) }, isCertain)
    }
}
