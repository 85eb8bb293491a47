import WireFormat

/// The sources whose packets arrive on each interface, if they take the way of the replies.
struct Routes {
    private let family: IPAddress.Family
    private var sources: [Substring: AddressSet] = [:]

    /// Reads `ip route`. Nil if there is no route, or one has several interfaces.
    init?(_ lines: [String], of family: IPAddress.Family) {
        self.family = family
        var routes: [(length: Int, network: AddressSet, interface: Substring)] = []
        for words in lines.map({ $0.split(whereSeparator: \.isWhitespace) }) {
            guard let first = words.first, !["unreachable", "blackhole", "prohibit"].contains(first) else { continue }
            guard let network = first == "default" ? AddressSet(allOf: family) : AddressSet(first, of: family),
                let interface = words.drop(while: { $0 != "dev" }).dropFirst().first
            else { return nil }
            let length = first == "default" ? 0 : first.split(separator: "/").dropFirst().first.flatMap { Int($0) }
            routes.append((length ?? .max, network, interface))
        }
        guard !routes.isEmpty else { return nil }
        var rest = AddressSet(allOf: family)
        // The sort is stable, and the kernel lists the better of two equal routes first.
        for route in routes.sorted(by: { $0.length > $1.length }) {
            let own = rest.intersection(route.network)
            sources[route.interface] = sources[route.interface]?.union(own) ?? own
            rest = rest.subtracting(own)
        }
    }

    /// A final `+` stands for any ending.
    func sources(on pattern: Substring) -> AddressSet {
        sources.filter { pattern.hasSuffix("+") ? $0.key.hasPrefix(pattern.dropLast()) : $0.key == pattern }
            .values.reduce(AddressSet(noneOf: family)) { $0.union($1) }
    }
}
