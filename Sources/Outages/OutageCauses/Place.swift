import OutageLedger

/// Where a fault is. It cuts some pairs of hosts, and no others.
enum Place: Hashable {
    case pair(Pair)
    case node(Host)
    /// Between these hosts and all others.
    case side(Set<Host>)
    /// Between all hosts.
    case network

    func cuts(_ pair: Pair) -> Bool {
        switch self {
        case .pair(let own): pair == own
        case .node(let host): pair.has(host)
        case .side(let hosts): hosts.contains(pair.low) != hosts.contains(pair.high)
        case .network: true
        }
    }

    var hosts: [Host] {
        switch self {
        case .pair(let pair): pair.hosts
        case .node(let host): [host]
        case .side(let hosts): hosts.sorted()
        case .network: []
        }
    }
}

/// The places that fit some failed and some working contacts.
struct Location {
    /// The failed pairs that each of `places` explains. Any others have a fault of their own.
    let pairs: Set<Pair>
    let places: [Place]

    /// Nil unless exactly one place fits.
    var place: Place? { places.count == 1 ? places[0] : nil }

    /// The hosts that all failed pairs have in common, or else all that they have.
    var involved: [Host] {
        if let place, place != .network { return place.hosts }
        let all = Set(pairs.flatMap(\.hosts))
        let common = all.filter { host in pairs.allSatisfy { $0.has(host) } }
        return (common.isEmpty ? all : common).sorted()
    }

    /// Locates the fault that has cut `seed`. This is the only function that names a place, for broken, slow and lossy
    /// paths alike.
    ///
    /// A place fits if it cuts no pair that worked, and no other such place explains more of the failed ones. A pair
    /// that is in neither set was not seen, and speaks for no place.
    /// - Parameter somePass: whether any packets are known to have passed unharmed, if only in one direction.
    /// - Parameter areSimultaneous: whether the failures are known to have begun within a second of each other.
    init(
        of seed: Pair,
        failed: Set<Pair>,
        working: Set<Pair>,
        somePass: Bool,
        among members: Set<Host>,
        areSimultaneous: Bool = false
    ) {
        let failed = failed.union([seed])
        let hosts = members.union(failed.flatMap(\.hosts)).filter { host in
            !host.isName || failed.contains { $0.has(host) }
        }
        var candidates = [Place.pair(seed)]
        // Two hosts have one path, so nothing tells its ends apart.
        if Self.count(hosts, failed) > 2 {
            candidates +=
                seed.hosts.map(Place.node)
                + Self.sides(of: seed, failed, working, Set(failed.union(working).flatMap(\.hosts)))
            if !somePass { candidates.append(.network) }
        }
        candidates.removeAll { working.subtracting(failed).contains(where: $0.cuts) }
        let most = candidates.map { failed.count(where: $0.cuts) }.max() ?? 0
        let best = candidates.filter { failed.count(where: $0.cuts) == most }
        let explained = failed.filter { pair in best.contains { $0.cuts(pair) } }
        // A blocked pair beside other failures of its hosts is more likely a fault that none of these places describes.
        let isTangled = best == [.pair(seed)] && failed.contains { $0 != seed && seed.hosts.contains(where: $0.has) }
        // Hosts that were not seen to work with each other may each have a fault of their own.
        let mayBeSeveral = best.contains { place in
            guard case .side(let side) = place else { return false }
            return !areSimultaneous && !working.contains { side.isSuperset(of: $0.hosts) }
        }
        pairs = isTangled ? failed : explained
        places = isTangled || mayBeSeveral ? [] : best
    }

    /// A writer that is known only by its name is one of the numbered members, if there are others.
    private static func count(_ hosts: Set<Host>, _ failed: Set<Pair>) -> Int {
        let names = hosts.count(where: \.isName)
        return names == hosts.count || hosts.count - names < 2 ? hosts.count : hosts.count - names
    }

    /// The splits that put the ends of `seed` on different sides, each with several hosts.
    private static func sides(of seed: Pair, _ failed: Set<Pair>, _ working: Set<Pair>, _ hosts: Set<Host>) -> [Place] {
        let groups = components(of: hosts, joinedBy: working.subtracting(failed).map { ($0.low, $0.high) })
        var found: [Set<Host>] = []
        for end in seed.hosts {
            let far = Set(groups.filter { $0.contains { failed.contains(Pair($0, end)) } }.joined())
            let near = hosts.subtracting(far)
            guard far.count > 1, near.count > 1, near.contains(end), !found.contains(far), !found.contains(near),
                failed.allSatisfy({ far.contains($0.low) != far.contains($0.high) })
            else { continue }
            // The side that was seen to go on is the cluster, or else the larger one.
            func weight(_ side: Set<Host>) -> (Int, Int) {
                (working.contains { side.isSuperset(of: $0.hosts) } ? 1 : 0, side.count)
            }
            found.append(weight(far) <= weight(near) ? far : near)
        }
        return found.map(Place.side)
    }
}
