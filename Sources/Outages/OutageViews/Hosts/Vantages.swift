import Captures
import Dissection
import OutageLedger
import WireFormat

/// Why a capture shows nothing by what it lacks.
package enum Blindness {
    case noClusterPackets
    /// A filter kept only the packets from a host, or only those to it.
    case onlyFrom(Host), onlyTo(Host)
    /// It shares no packet with the captures of other hosts, and by its own clock is of another time.
    case otherTime(Host)

    package var host: Host? {
        switch self {
        case .onlyFrom(let host), .onlyTo(let host), .otherTime(let host): host
        case .noClusterPackets: nil
        }
    }

    var isOfOneDirection: Bool {
        switch self {
        case .onlyFrom, .onlyTo: true
        case .noClusterPackets, .otherTime: false
        }
    }
}

/// Where each capture was recorded, and what it can show.
extension Roster {
    /// A host takes part in at least this percentage of the packets that it records. The rest are flooded by a switch.
    private static let ownShare = 95

    func findVantages(_ analysis: CaptureAnalysis) -> [Host?] {
        let candidates = analysis.inputs.indices.map { self.candidates(for: $0, analysis) }
        let decided = Set(candidates.filter { $0.count == 1 }.joined())
        let pairs = Dictionary(grouping: candidates.indices) { candidates[$0] }
        return candidates.enumerated().map { input, hosts in
            guard hosts.count == 2 else { return hosts.first }
            // Of two hosts, both take part in every conversation.
            if let inputs = pairs[hosts], inputs.count == 2, let other = inputs.first(where: { $0 != input }),
                let there = delay(from: hosts[0], between: input, other, analysis),
                let back = delay(from: hosts[1], between: input, other, analysis), there != back
            {
                return there > back ? hosts[0] : hosts[1]
            }
            let free = hosts.filter { !decided.contains($0) }
            return free.count == 1 && analysis.inputs.count == 2 ? free[0] : nil
        }
    }

    /// How much later a host's packets are in `other` than in `input`. Whatever the offset of the clocks, that is most
    /// for the host that recorded `input`.
    private func delay(from sender: Host, between input: Int, _ other: Int, _ analysis: CaptureAnalysis) -> Int64? {
        let delays = analysis.sight.captures[input].routes.keys.filter { self[$0.source] == sender }.compactMap {
            analysis.places.overlap(of: PlaceWatch.Flow(place: input, route: $0, isLarge: false), with: other)?.delays
        }
        return delays.map { $0.shortest / 2 + $0.longest / 2 }.min()
    }

    /// The host that recorded a capture, or two if it has only their conversation; none on a switch.
    private func candidates(for input: Int, _ analysis: CaptureAnalysis) -> [Host] {
        // The earlier pass had no logs, which may have given that host an id since.
        if case .address(let address)? = analysis.filteredInputs[input]?.host { return [self[address]] }
        if let host = analysis.filteredInputs[input]?.host { return [host] }
        if input < analysis.recordedOn.count, let host = host(called: analysis.recordedOn[input]) { return [host] }
        let own = analysis.network.stations.filter {
            $0.key.input == input && $0.value.outgoing > 4 * $0.value.incoming
        }
        let local = Set(own.keys.compactMap { knownHost(at: $0.address) })
        if local.count == 1 { return Array(local) }
        let addressees = Set(analysis.network.addressees.filter { $0.input == input }.map { self[$0.address] })
        if local.isEmpty, addressees.count == 1 { return Array(addressees) }
        guard analysis.inputs.count == 1 else { return busiestHosts(in: input, analysis) }
        // The error for a neighbour that does not answer ARP comes from the sender's own kernel.
        let reporters = Set(
            analysis.network.icmpErrors.keys.filter { $0.reporter == $0.source }.map { self[$0.source] }
        )
        if reporters.count == 1 { return Array(reporters) }
        // Proxies talk to each other in memory, so a ring's only native member is in all its conversations anyway.
        guard !analysis.isBridged else { return [] }
        // Otherwise it is the one host that takes part in every conversation.
        let routes = analysis.traffic.routes.keys.filter {
            !$0.destination.isMulticastOrBroadcast && $0.source != $0.destination
        }
        guard let route = routes.first else { return [] }
        return routes.reduce(into: Set([self[route.source], self[route.destination]])) {
            $0.formIntersection([self[$1.source], self[$1.destination]])
        }
        .sorted()
    }

    private func busiestHosts(in input: Int, _ analysis: CaptureAnalysis) -> [Host] {
        var counts: [Host: Int] = [:]
        var all = 0
        for (route, sent) in analysis.sight.captures[input].routes {
            all += sent.packets
            for host in Set([self[route.source], self[route.destination]]) { counts[host, default: 0] += sent.packets }
        }
        let most = counts.values.max() ?? 0
        return most * 100 >= all * Self.ownShare ? counts.filter { $0.value == most }.keys.sorted() : []
    }

    /// A host that is cut off also sends or receives in one direction only. But it answers no ping, and it soon stops
    /// passing the token.
    package func blindness(of input: Int, _ analysis: CaptureAnalysis) -> Blindness? {
        if let known = analysis.filteredInputs[input] { return known }
        guard analysis.sight.captures[input].hasClusterPackets else { return .noClusterPackets }
        let routes = analysis.sight.captures[input].routes
        let senders = Set(routes.keys.map { self[$0.source] })
        let receivers = Set(routes.keys.map { self[$0.destination] })
        guard senders.isDisjoint(with: receivers), senders.count == 1 || receivers.count == 1 else { return nil }
        let timeout = Timeouts(analysis).token
        let hasContact = routes.values.contains {
            $0.hasAnswer || $0.lastData - $0.first > timeout
        }
        guard hasContact else { return nil }
        let isOutgoing = senders.count == 1 && (receivers.count > 1 || vantages[input] != receivers.first)
        return isOutgoing ? senders.first.map(Blindness.onlyFrom) : receivers.first.map(Blindness.onlyTo)
    }

    /// The captures of further hosts that could not be aligned, and do not begin and end with the others. Merged with
    /// those, each host would seem silent while only the other was recording.
    func inputsOfOtherTimes(_ analysis: CaptureAnalysis) -> [Int: Blindness] {
        let offsets = analysis.clockOffsets
        let aligned = wholeInputs.filter { $0 >= offsets.count || offsets[$0] != nil }
        let hosts = Set(aligned.map { vantages[$0] })
        let periods = wholeInputs.filter { hosts.contains(vantages[$0]) }.compactMap { analysis.places.periods[$0] }
        guard !analysis.isBridged, !hosts.contains(nil), let from = periods.map(\.first.time).min(),
            let until = periods.map(\.last.time).max()
        else { return [:] }
        let tolerance = Timeouts(analysis).together
        var found: [Int: Blindness] = [:]
        for input in wholeInputs where !hosts.contains(vantages[input]) {
            guard let host = vantages[input], let own = analysis.places.periods[input] else { continue }
            let shift = max(abs(own.first.time - from), abs(own.last.time - until))
            if shift > tolerance { found[input] = .otherTime(host) }
        }
        return found
    }

    /// How well a capture shows what a host does and hears.
    package enum Closeness: Comparable {
        case elsewhere, onTheWay, atTheHost
    }

    func closeness(of input: Int, to host: Host) -> Closeness {
        guard vantages.indices.contains(input), let vantage = vantages[input] else { return .onTheWay }
        return vantage == host ? .atTheHost : .elsewhere
    }
}
