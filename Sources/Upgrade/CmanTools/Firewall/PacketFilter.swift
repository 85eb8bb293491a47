import WireFormat

/// The rules of an old node's iptables or ip6tables, which tell from where a port can be reached.
public struct PacketFilter {
    package enum Transport: String, Sendable { case tcp, udp }

    package struct Target {
        package var port: UInt16
        package var transport: Transport
        /// Nil stands for every address of the node.
        package var address: IPAddress?

        package init(port: UInt16, transport: Transport, address: IPAddress? = nil) {
            self.port = port
            self.transport = transport
            self.address = address
        }
    }

    /// The two differ if a rule depends on something else, such as a rate or a MAC address.
    package struct Admission: Equatable {
        package var certain: AddressSet
        package var possible: AddressSet
    }

    private struct Chain: Hashable {
        var table: Substring
        var name: Substring
    }

    /// Stands for a port that the kernel chooses.
    package static let anyPort: UInt16 = 49_999

    /// The chains that can drop a packet for the node itself.
    private static let entries = [
        Chain(table: "raw", name: "PREROUTING"), Chain(table: "mangle", name: "PREROUTING"),
        Chain(table: "mangle", name: "INPUT"), Chain(table: "filter", name: "INPUT"),
    ]
    private static let passingTargets: Set<Substring> = [
        "LOG", "ULOG", "NFLOG", "AUDIT", "TRACE", "MARK", "CONNMARK", "SECMARK", "CONNSECMARK", "TCPMSS", "TOS", "DSCP",
        "CHECKSUM", "NOTRACK", "CT",
    ]
    /// Beyond these limits, the answer is unknown.
    private static let (stepLimit, depthLimit, rangeLimit) = (100_000, 16, 256)

    private let family: IPAddress.Family
    private var chains: [Chain: [FilterRule]] = [:]
    private var dropping: Set<Chain> = []
    private var isReadable: Bool

    /// Reads the lines of `iptables-save` and of `ip route`. Nil means that they are unknown.
    public init(rules: [String]?, routes: [String]?, of family: IPAddress.Family) {
        self.family = family
        isReadable = rules != nil
        let routes = routes.flatMap { Routes($0, of: family) }
        var table: Substring = ""
        for line in rules ?? [] {
            // A saved rule may begin with its counters.
            let words = Self.words(of: line).drop { $0.hasPrefix("[") }
            guard let first = words.first, !first.hasPrefix("#"), first != "COMMIT" else { continue }
            let second = words.dropFirst().first
            if first.hasPrefix("*") {
                table = first.dropFirst()
            } else if first.hasPrefix(":") {
                let chain = Chain(table: table, name: first.dropFirst())
                chains[chain] = chains[chain] ?? []
                if second == "DROP" { dropping.insert(chain) }
            } else if first == "-A", let second, !table.isEmpty {
                let rule = FilterRule(words.dropFirst(2), of: family, routes: routes)
                chains[Chain(table: table, name: second), default: []].append(rule)
            } else {
                isReadable = false
            }
        }
    }

    /// A quoted word keeps its quotes, and so is never taken for an option.
    private static func words(of line: String) -> [Substring] {
        var isQuoted = false
        var isEscaped = false
        return line.split { character in
            if character == "\"", !isEscaped { isQuoted.toggle() }
            isEscaped = !isEscaped && character == "\\"
            return !isQuoted && character.isWhitespace
        }
    }

    private var open: Admission { Admission(certain: AddressSet(allOf: family), possible: AddressSet(allOf: family)) }
    private var closed: Admission {
        Admission(certain: AddressSet(noneOf: family), possible: AddressSet(noneOf: family))
    }
    private var unknown: Admission { Admission(certain: closed.certain, possible: open.possible) }

    package func admission(to target: Target) -> Admission {
        guard isReadable else { return unknown }
        var steps = 0
        var result = open
        for chain in Self.entries {
            let policy = dropping.contains(chain) ? closed : open
            guard let own = admission(to: target, in: chain, onReturn: policy, depth: 0, steps: &steps) else {
                return unknown
            }
            result.certain = result.certain.intersection(own.certain)
            result.possible = result.possible.intersection(own.possible)
        }
        return result
    }

    /// Whether a rule or a policy refuses any packet for the node itself.
    package var refusesAnything: Bool {
        var reached = Set(Self.entries)
        var pending = Self.entries
        while let chain = pending.popLast() {
            let targets = chains[chain, default: []].compactMap(\.target)
            if dropping.contains(chain) || targets.contains("DROP") || targets.contains("REJECT") { return true }
            pending += targets.map { Chain(table: chain.table, name: $0) }.filter { reached.insert($0).inserted }
        }
        return false
    }

    /// The networks that certainly reach a TCP port on every address of the node.
    public func networks(reaching port: UInt16) -> [String] {
        admission(to: Target(port: port, transport: .tcp)).certain.networks
    }

    /// Goes from the last rule to the first, so that it always knows what becomes of a packet that a rule passes on.
    private func admission(to target: Target, in chain: Chain, onReturn: Admission, depth: Int, steps: inout Int)
        -> Admission?
    {
        guard depth < Self.depthLimit else { return nil }
        var next = onReturn
        for rule in chains[chain, default: []].reversed() {
            steps += 1
            guard steps < Self.stepLimit, next.certain.ranges.count + next.possible.ranges.count < Self.rangeLimit
            else { return nil }
            guard let name = rule.target, let (sources, isCertain) = rule.match(target, of: family) else { continue }
            var outcome: Admission
            switch name {
            case "ACCEPT": outcome = open
            case "DROP", "REJECT": outcome = closed
            case "RETURN": outcome = onReturn
            case _ where chains[Chain(table: chain.table, name: name)] != nil:
                let (inner, after) = (Chain(table: chain.table, name: name), rule.isGoto ? onReturn : next)
                guard let own = admission(to: target, in: inner, onReturn: after, depth: depth + 1, steps: &steps)
                else { return nil }
                outcome = own
            default: outcome = Self.passingTargets.contains(name) ? next : unknown
            }
            if !isCertain {
                outcome.certain = outcome.certain.intersection(next.certain)
                outcome.possible = outcome.possible.union(next.possible)
            }
            next.certain = outcome.certain.intersection(sources).union(next.certain.subtracting(sources))
            next.possible = outcome.possible.intersection(sources).union(next.possible.subtracting(sources))
        }
        return next
    }
}
