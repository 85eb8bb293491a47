import Dissection
import WireFormat

/// Facts about the paths between hosts that several kinds of evidence need.
extension CaptureAnalysis {
    var usesMulticast: Bool { traffic.senders.contains { $0.profile?.transport == .udp } }

    var usesKnet: Bool {
        traffic.senders.contains {
            $0.profile?.transport == .knet && ($0.profile?.protection != .unreadable || traffic.unreadableIsKnet)
        }
    }

    /// When each host repeated ARP requests that a member had answered.
    func unheardReplies(_ roster: Roster) -> [Host: [Period]] {
        let repeats = network.arp.repeats.filter { traffic.knows($0.key.source) && traffic.knows($0.key.destination) }
        return Dictionary(grouping: repeats) { roster[$0.key.source] }.mapValues {
            $0.flatMap(\.value.all).filter { $0.count >= 2 }.sorted { $0.last.time < $1.last.time }
        }
    }

    /// The pings that are readable, and otherwise those guessed from the end of the link at which they were recorded.
    func usableLinks(_ roster: Roster) -> [TrafficWatch.Route: LinkWatch.Counts] {
        let allowsGuesses = traffic.unreadableIsKnet
        func trust(_ link: LinkWatch.Link) -> Int {
            guard let viewer = link.viewer else { return 3 }
            guard allowsGuesses else { return 0 }
            if roster.recorders.contains(roster[viewer]) { return 2 }
            return viewer == min(link.from, link.to) ? 1 : 0
        }
        var result: [TrafficWatch.Route: LinkWatch.Counts] = [:]
        for (link, counts) in links.links.filter({ trust($0.key) > 0 }).sorted(by: { trust($0.key) < trust($1.key) }) {
            let route = TrafficWatch.Route(source: link.from, destination: link.to)
            if roster.isVisible(route) { result[route] = counts }
        }
        return result
    }
}
