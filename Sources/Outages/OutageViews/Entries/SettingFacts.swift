import Captures
import Dissection
import OutageLedger
import TotemSecurity
import TotemWire
import WireFormat

/// Packet evidence of configurations that differ.
struct SettingFacts {
    private typealias Sender = (address: IPAddress, profile: TrafficWatch.Profile)

    private let views: HostViews
    private let start: Moment
    private let end: Moment

    private var analysis: CaptureAnalysis { views.analysis }
    private var roster: Roster { views.roster }
    private var wording: Wording { views.wording }
    private var timeouts: Timeouts { views.timeouts }

    init(_ views: HostViews) {
        self.views = views
        start = views.analysis.recording.first ?? Moment(time: 0)
        end = views.analysis.recording.last ?? start
    }

    var all: [Fact] { profiles + nodelists + versions }

    private var versions: [Fact] {
        analysis.quorum.versionConflicts.all.flatMap { conflict -> [Fact] in
            let groups = Dictionary(grouping: conflict.values.keys.sorted()) { conflict.values[$0] ?? 0 }
            let highest = groups.keys.max() ?? 0
            return groups.filter { $0.key < highest }.map { value, nodes in
                let text =
                    "config_version is \(value) on \(wording.nodes(nodes)), and \(highest) on \(wording.nodes(groups[highest] ?? []))"
                return Fact(.settingDiffers, nodes.map(Host.node), from: conflict.moment, text).with {
                    $0.settings = [.configVersion]
                }
            }
        }
    }

    // MARK: Protection, transport, version and port

    private func difference(_ odd: TrafficWatch.Profile, _ usual: TrafficWatch.Profile) -> (
        settings: [Setting], text: String
    )? {
        if let one = odd.transport, let other = usual.transport, one != other {
            return ([.transport], "uses transport \(one.rawValue), not \(other.rawValue)")
        }
        if let one = odd.dialect, let other = usual.dialect, one != other,
            Set([one, other]) != [.openais080, .corosync1]
        {
            return ([.version], "speaks \(one.name), not \(other.name)")
        }
        if odd.port != usual.port { return ([.port], "uses port \(odd.port), not \(usual.port)") }
        switch (odd.protection, usual.protection) {
        case (.opened(let one, let key), .opened(let other, let otherKey)):
            if one.cipherName != other.cipherName {
                return ([.cipher], "uses cipher \(one.cipherName), not \(other.cipherName)")
            }
            if one.hash != other.hash { return ([.hash], "uses hash \(one.hash.name), not \(other.hash.name)") }
            return key == otherKey ? nil : ([.key], "uses another of the given keys")
        case (.opened(let scheme, _), .unreadable) where scheme.cipher == .none:
            return ([.cipher], "does not encrypt its packets, unlike the others")
        case (.unreadable, .opened(let scheme, _)) where scheme.cipher == .none:
            return ([.cipher], "encrypts its packets, unlike the others")
        case (.unreadable, .opened): return ([.key], "sends packets that cannot be decrypted with the other nodes' key")
        case (.opened, .unreadable):
            return ([.key], "uses the given key, which does not decrypt the other nodes' packets")
        case (.none, .none): return nil
        case (.none, _): return ([.crypto], "sends unprotected packets, unlike the others")
        case (_, .none): return ([.crypto], "encrypts or signs its packets, unlike the others")
        case (.unreadable, .unreadable):
            // A host that was heard for less than a ping interval may have sent no ping.
            guard odd.transport == .knet, odd.shortest != usual.shortest, analysis.traffic.unreadableIsKnet,
                min(odd.packets.duration, usual.packets.duration) >= timeouts.token / 4,
                Set([odd.shortest, usual.shortest]) != Self.shortestWithSHA256,
                let one = Self.isEncrypted(ping: odd.shortest), let other = Self.isEncrypted(ping: usual.shortest)
            else { return nil }
            return (one == other ? [.hash] : [.cipher], "sends pings of \(odd.shortest) bytes, not \(usual.shortest)")
        }
    }

    /// The lengths of a ping and of the answer to a probe of the path MTU. Either may be seen first.
    private static let shortestWithSHA256: Set = [80, 64]

    /// A ping of knet has 26 bytes, or 48 with a cipher's salt and padding, and then a digest. Nil if no ping has this
    /// length.
    private static func isEncrypted(ping length: Int) -> Bool? {
        let digests = [16, 20, 32, 48, 64]
        return digests.contains(length - 48) ? true : digests.contains(length - 26) ? false : nil
    }

    /// knet sends data only over links whose pings are answered. So hosts that exchange data for as long as both run
    /// can read each other, even if a short message was taken for a ping.
    private func sharesToken(_ one: Sender, _ other: Sender) -> Bool {
        let profiles = [one.profile, other.profile]
        guard profiles.allSatisfy({ $0.transport == .knet && $0.protection == .unreadable }) else { return false }
        let start = max(one.profile.packets.first.time, other.profile.packets.first.time)
        let end = min(one.profile.packets.last.time, other.profile.packets.last.time)
        return [(one.address, other.address), (other.address, one.address)].allSatisfy {
            analysis.traffic.lastData(of: TrafficWatch.Route(source: $0, destination: $1))
                > max(start, end - Threshold.lastAnswer)
        }
    }

    private var profiles: [Fact] {
        var odd: [Fact] = []
        let links = views.pings
        var answered: [IPAddress: Int64] = [:]
        for (route, counts) in links where counts.pongs >= 3 {
            answered[route.destination] = max(answered[route.destination] ?? 0, counts.lastPong?.time ?? 0)
        }
        let unicast = analysis.traffic.routes.keys.filter {
            !$0.destination.isMulticastOrBroadcast && $0.source != $0.destination
        }
        let passers = Set(
            unicast.filter { analysis.traffic.lastData(of: $0) > end.time - timeouts.idleRotation }.map(
                \.destination
            )
        )
        let senders = analysis.traffic.senders.compactMap { sender in
            sender.profile.map { (address: sender.address, profile: $0) }
        }
        for (_, network) in Dictionary(grouping: senders, by: { roster.link(of: $0.address) }).sorted(by: {
            $0.key < $1.key
        }).prefix(1) {
            // The usual profile is that of most hosts. Of two, it is the one that the key opens, the older one, or the
            // recorder's.
            let sample = network.prefix(64)
            // If no node was seen to start, a node that sends the token to itself is the one that is left out.
            let hasStart = sample.contains {
                $0.profile.packets.first.time - start.time >= Threshold.startStep
            }
            // A node outside a working ring hears only the ring's representative.
            let isLeftOut =
                !roster.recorders.isEmpty && !passers.contains { roster.recorders.contains(roster[$0]) }
                && !analysis.usesMulticast
            let unheard = isLeftOut ? roster.members.subtracting(senders.map { roster[$0.address] }).count : 0
            func weight(_ sender: Sender) -> (
                Int, Int, Int, Int64, Int, Int
            ) {
                let isListed = analysis.cluster?.nodes.contains { $0.addresses.contains(sender.address) } ?? true
                let isRecorder = roster.recorders.contains(roster[sender.address])
                let allies =
                    isListed
                    ? sample.count { difference($0.profile, sender.profile) == nil } + (isRecorder ? 0 : unheard) : 0
                // Another cluster on the multicast address may be the larger one.
                let isAtHome = analysis.usesMulticast && isRecorder && passers.contains(sender.address)
                let seconds = (sender.profile.packets.first.time - start.time) / (Threshold.startStep)
                let hasChanged = sender.profile.packets.first != analysis.traffic[sender.address]?.first
                let isAlone =
                    !hasStart
                    && analysis.traffic[sender.address]?.lastOwnToken ?? 0 > end.time - timeouts.idleRotation
                return (
                    isAtHome ? 1 : 0, 2 * allies - (hasChanged ? 1 : 0),
                    sender.profile.protection == .unreadable || isAlone ? 0 : 1, -seconds,
                    isAlone ? 0 : 1, isRecorder ? 1 : 0
                )
            }
            // Tokens alone do not show a transport.
            let known = sample.filter { $0.profile.transport != nil }
            guard let usual = (known.isEmpty ? Array(sample) : known).max(by: { weight($0) < weight($1) }) else {
                continue
            }
            let allies = network.filter { difference($0.profile, usual.profile) == nil }
            let usualRings = Set(allies.compactMap { ring(of: $0.address) })
            let lastUsual = allies.map(\.profile.packets.last.time).max() ?? 0

            for (address, profile) in network {
                guard let (settings, text) = difference(profile, usual.profile), profile.packets.count >= 4,
                    profile.packets.duration >= Threshold.lastingProfile, lastUsual > profile.packets.first.time,
                    !sample.contains(where: {
                        difference($0.profile, usual.profile) == nil && sharesToken((address, profile), $0)
                    }),
                    // Nodes can differ and still work together: behind relays, or while the key is being changed.
                    answered[address] ?? 0 < profile.packets.last.time - Threshold.lastAnswer
                        || answered[address] ?? 0 < profile.packets.first.time,
                    profile.protection == .unreadable || !(ring(of: address).map(usualRings.contains) ?? false)
                        || hasRestarted(address)
                else { continue }
                let host = roster[address]
                let fact = Fact(
                    .settingDiffers,
                    [host],
                    from: profile.packets.first,
                    until: profile.packets.last,
                    "\(wording.host(host)) \(text)"
                )
                odd.append(fact.with { $0.settings = settings })
            }
        }
        guard odd.count > 1, analysis.usesMulticast,
            odd.allSatisfy({
                $0.hosts[0].node == nil || analysis.cluster != nil && !roster.members.contains($0.hosts[0])
            })
        else { return odd }
        let hosts = odd.flatMap(\.hosts).sorted()
        let text = "\(wording.hosts(hosts)) send to the cluster's multicast address with another configuration"
        return [
            Fact(.strangers, hosts, from: odd.map(\.since.moment).min { $0.time < $1.time } ?? start, until: end, text)
        ]
    }

    private func ring(of address: IPAddress) -> [UInt64]? {
        roster[address].node.flatMap { analysis.membership.nodeStates[$0]?.ring }.map {
            [UInt64($0.representative), $0.sequence]
        }
    }

    /// Whether a node has sent nothing in a ring since its profile changed.
    private func hasRestarted(_ address: IPAddress) -> Bool {
        let last = roster[address].node.flatMap { analysis.membership.nodeStates[$0]?.lastInRing }
        return last?.time ?? 0 < analysis.traffic[address]?.profile?.packets.first.time ?? 0
    }

    // MARK: Nodelists

    /// knet pings every node of its nodelist, whether or not that answers. udpu sends joins and merge detects to all of
    /// them.
    private var nodelists: [Fact] {
        var facts: [Fact] = []
        let traffic = analysis.traffic
        let listed = Set(analysis.cluster?.nodes.flatMap { $0.addresses.compactMap { $0 } } ?? [])
        let refusals = analysis.network.icmpErrors.filter { $0.key.failure == .portUnreachable }
        let closedPorts = Dictionary(
            refusals.compactMap { key, periods in periods.all.last.map { (key.destination, $0.last) } }
        ) {
            $0.time > $1.time ? $0 : $1
        }
        for flow in traffic.flows where flow.packets.count >= 4 && flow.packets.duration >= DaemonTime.steadyTraffic {
            guard let receiver = flow.receiver.map({ traffic.senders[$0] }) else { continue }
            let sender = traffic.senders[flow.sender]
            let host = roster[sender.address]
            let other = roster[receiver.address]
            let back = traffic.routes[TrafficWatch.Route(source: receiver.address, destination: sender.address)].map {
                traffic.flows[$0]
            }
            guard roster.isVisible(TrafficWatch.Route(source: sender.address, destination: receiver.address)) else {
                continue
            }
            // Packets that the receiver sent before its latest start reflect an earlier nodelist.
            let stopped = closedPorts[receiver.address].flatMap {
                flow.packets.last.time - $0.time >= HostTime.icmpSilence ? $0 : nil
            }
            let isIgnored = back.map { $0.packets.last.time < stopped?.time ?? 0 } ?? true
            // The other nodes ignore an unlisted node. A node that they accept keeps the ring from forming.
            var reaction = flow.packets
            reaction.last.time = min(reaction.last.time, reaction.first.time + timeouts.detection + timeouts.together)
            let isRestless =
                views.gatherings[other]?.overlapping(reaction.first.time, reaction.last.time).isEmpty == false
            let text: String
            if !listed.isEmpty, listed.contains(receiver.address), !roster.members.contains(host), isIgnored {
                text = "\(wording.host(host)) sends to \(wording.host(other)), but is not in the nodelist"
            } else if analysis.usesKnet, sender.profile?.transport == .knet, receiver.profile?.transport == .knet,
                isIgnored,
                receiver.last?.time ?? 0 >= flow.packets.last.time - timeouts.pingGap
            {
                text = "\(wording.host(host)) pings \(wording.host(other)), which pings other nodes but never this one"
            } else if receiver.profile?.transport == .udpu, back == nil, roster.recorders.contains(other),
                isRestless || announcesAlike(sender, receiver, until: end),
                traffic.routes.keys.contains(where: { $0.source == receiver.address && $0.destination != $0.source })
            {
                text =
                    "\(wording.host(host)) sends to \(wording.host(other)), which calls other nodes but never this one"
            } else {
                continue
            }
            let odd = stopped != nil || isRestless || isAccepted(host, apartFrom: other) ? other : host
            facts.append(
                Fact(.settingDiffers, [odd], from: stopped ?? flow.packets.first, until: flow.packets.last, text).with {
                    $0.settings = [.nodelist]
                }
            )
        }
        return facts
    }

    private func announcesAlike(_ one: TrafficWatch.Sender, _ other: TrafficWatch.Sender, until end: Moment) -> Bool {
        !Set(one.announcements(until: end).map(\.length)).isDisjoint(
            with: other.announcements(until: end).map(\.length)
        )
    }

    /// Whether a third node works with `host`. Then the fault is in the nodelist that lacks it.
    private func isAccepted(_ host: Host, apartFrom other: Host) -> Bool {
        guard let node = host.node else { return false }
        return analysis.membership.nodeStates.contains {
            $0.key != node && Host.node($0.key) != other && $0.value.proposal.contains(node)
        }
    }
}

private enum Threshold {
    /// First packets that are this far apart, or this far into the capture, come from different starts.
    static let startStep = 2 * Span.second
    /// Packets of another kind that end sooner than this may be strays.
    static let lastingProfile = Span.second
    /// A host whose pings were answered within this time of its last packet works with the others.
    static let lastAnswer = 5 * Span.second
}
