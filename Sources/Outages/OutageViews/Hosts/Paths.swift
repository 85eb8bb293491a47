import ClusterLogs
import Dissection
import OutageLedger
import WireFormat

/// Facts about the paths between hosts that several kinds of evidence need.
extension CaptureAnalysis {
    /// Nil without cluster packets.
    package var transport: Ledger.Transport? {
        guard !traffic.senders.isEmpty else { return recording.clusterPackets > 0 ? .cman : nil }
        // A node with another transport is in the minority.
        let knet = traffic.senders.count { $0.profile?.transport == .knet }
        let others = traffic.senders.count { [.udp, .udpu].contains($0.profile?.transport) }
        return usesKnet && knet >= others ? .knet : usesMulticast ? .udp : .udpu
    }

    /// The most frequent generation, in packets or else in logs.
    package var dialect: Dialect? {
        if let most = recording.dialects.max(by: { ($0.value, $0.key.rawValue) < ($1.value, $1.key.rawValue) }) {
            return most.key
        }
        // Only older versions write an address and a colon into a ring id.
        let ring = log.events.first { if case .membership = $0.kind { true } else { false } }
        return ring.map { $0.text.drop { $0 != "(" }.prefix { $0 != ")" }.contains(":") ? .corosync2 : .corosync3 }
    }

    var usesMulticast: Bool { traffic.senders.contains { $0.profile?.transport == .udp } }

    var usesKnet: Bool {
        traffic.senders.contains {
            $0.profile?.transport == .knet && ($0.profile?.protection != .unreadable || traffic.unreadableIsKnet)
        }
    }

    /// The captures' views of the pings of each route. The asker's own are used, because only those show whether a pong
    /// arrived, and when. Unreadable pings are guessed from the end of the link at which they were recorded.
    package func linkViews(_ roster: Roster) -> [TrafficWatch.Route: LinkWatch.Link] {
        let allowsGuesses = traffic.unreadableIsKnet
        func trust(_ link: LinkWatch.Link) -> (Roster.Closeness, Int)? {
            guard roster.isVisible(link.route, in: link.input) else { return nil }
            let closeness = roster.closeness(of: link.input, to: roster[link.from])
            guard let viewer = link.viewer else { return (closeness, 1) }
            let place = roster.closeness(of: link.input, to: roster[viewer])
            let isViewer = place == .atTheHost || place == .onTheWay && viewer == min(link.from, link.to)
            return allowsGuesses && isViewer ? (closeness, 0) : nil
        }
        let trusted = links.links.compactMap { link, counts in
            trust(link).map { (link: link, counts: counts, trust: $0) }
        }
        return Dictionary(grouping: trusted, by: \.link.route).compactMapValues { views in
            views.max {
                ($0.trust.1, $0.trust.0, $0.counts.pings, $1.link.input) < (
                    $1.trust.1, $1.trust.0, $1.counts.pings, $0.link.input
                )
            }?.link
        }
    }

    /// The pings of each route, from `linkViews`.
    package func usableLinks(_ roster: Roster) -> [TrafficWatch.Route: LinkWatch.Counts] {
        linkViews(roster).compactMapValues { view in
            guard var counts = links.links[view] else { return nil }
            counts.isRoundTrip = roster.showsRoundTrip(view)
            counts.input = view.input
            return counts
        }
    }

    /// The captures that show how long each node kept the token: its own, or else one that was made on a switch.
    package func holdViews(_ roster: Roster) -> Set<TokenWatch.Holder> {
        let holders = Dictionary(grouping: tokens.holds.keys, by: \.node).values.flatMap { views in
            let closeness = views.map { roster.closeness(of: $0.input, to: .node($0.node)) }
            let best = max(closeness.max() ?? .onTheWay, .onTheWay)
            return zip(views, closeness).filter { $1 == best }.map(\.0)
        }
        return Set(holders)
    }

    /// The long holds of the token in those captures. Two captures of one host count once.
    package func tokenPauses(_ roster: Roster) -> [TokenWatch.Pause] {
        let views = holdViews(roster)
        var latest: [UInt32: Int64] = [:]
        return tokens.pauses.all.filter {
            guard views.contains($0.holder), $0.from.time >= latest[$0.node] ?? 0 else { return false }
            latest[$0.node] = $0.to.time
            return true
        }
    }
}

extension Roster {
    /// At the host that answers, the time from a ping to its pong is no round trip.
    package func showsRoundTrip(_ link: LinkWatch.Link) -> Bool {
        closeness(of: link.input, to: self[link.from]) != .elsewhere
    }
}
