import Captures
import Dissection
import TotemSecurity
import TotemWire
import WireFormat

/// Packet evidence of configurations that differ.
struct SettingsEvidence {
    private typealias Sender = (address: IPAddress, profile: TrafficWatch.Profile)

    let analysis: CaptureAnalysis
    let roster: Roster
    let wording: Wording
    let timeouts: Timeouts

    func add(to evidence: inout Evidence) {
        addProfiles(to: &evidence)
        addUnreadableRings(to: &evidence)
        addNodelists(to: &evidence)
        for conflict in analysis.quorum.versionConflicts.all {
            let groups = Dictionary(grouping: conflict.values.keys.sorted()) { conflict.values[$0] ?? 0 }
            let highest = groups.keys.max() ?? 0
            for (value, nodes) in groups.sorted(by: { $0.key < $1.key }) where value < highest {
                let hosts = nodes.map(Host.node)
                let text =
                    "config_version is \(value) on \(wording.hosts(hosts)), "
                    + "and \(highest) on \(wording.nodes(groups[highest] ?? []))"
                evidence.observations.append(
                    Observation(.settingDiffers, hosts, from: conflict.moment, text).with {
                        $0.settings = [.configVersion]
                    }
                )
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

    private func addProfiles(to evidence: inout Evidence) {
        let links = analysis.usableLinks(roster)
        var answered: [IPAddress: Int64] = [:]
        for (route, counts) in links where counts.pongs >= 3 {
            answered[route.destination] = max(answered[route.destination] ?? 0, counts.lastPong?.time ?? 0)
        }
        let unicast = analysis.traffic.routes.keys.filter {
            !$0.destination.isMulticastOrBroadcast && $0.source != $0.destination
        }
        let tokenHolders = Set(unicast.flatMap { [$0.source, $0.destination] })
        let passers = Set(
            unicast.filter { analysis.traffic.lastData(of: $0) > evidence.end.time - timeouts.idleRotation }.map(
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
                $0.profile.packets.first.time - evidence.start.time >= Threshold.startStep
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
                let seconds = (sender.profile.packets.first.time - evidence.start.time) / (Threshold.startStep)
                let hasChanged = sender.profile.packets.first != analysis.traffic[sender.address]?.first
                let isAlone =
                    !hasStart
                    && analysis.traffic[sender.address]?.lastOwnToken ?? 0 > evidence.end.time - timeouts.idleRotation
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
            var odd: [Observation] = []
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
                let observation = Observation(
                    .settingDiffers,
                    [host],
                    from: profile.packets.first,
                    until: profile.packets.last,
                    "\(wording.host(host)) \(text)"
                )
                let isKnown = settings != [.key] || host.node != nil || tokenHolders.contains(address)
                odd.append(
                    observation.with {
                        $0.settings = settings
                        $0.isOpen = true
                        $0.isInferred = profile.protection == .unreadable && usual.profile.protection == .unreadable
                        $0.apply(.multicastIsOpenToAll(analysis, isKnownMember: isKnown))
                    }
                )
            }
            if odd.count > 1, analysis.usesMulticast,
                odd.allSatisfy({
                    $0.hosts[0].node == nil || analysis.cluster != nil && !roster.members.contains($0.hosts[0])
                })
            {
                let hosts = odd.flatMap(\.hosts).sorted()
                let text = "\(wording.hosts(hosts)) send to the cluster's multicast address with another configuration"
                odd = [
                    Observation(
                        .foreignRing,
                        hosts,
                        from: Moment(time: odd.map(\.from).min() ?? 0),
                        until: evidence.end,
                        text
                    ).inferred
                ]
            }
            evidence.observations += odd
        }
    }

    /// Each ring has one representative, which sends merge detects. Two of them that hear each other for long have
    /// rings that cannot merge.
    private func addUnreadableRings(to evidence: inout Evidence) {
        let end = evidence.end
        let lengths = Set(
            analysis.traffic.senders.compactMap(\.beacon).filter { $0.packets.isBeacon(until: end) }.map(\.length)
        )
        var beacons: [(host: Host, length: Int, packets: Period, isAlone: Bool)] = []
        for sender in analysis.traffic.senders
        where roster.link(of: sender.address) == 0 && sender.profile?.protection == .unreadable {
            // The representative of a busy ring sends other packets in between. Digests differ by less than any two
            // kinds of message do.
            let own = sender.announcements(until: end).filter { rhythm in
                lengths.contains { abs($0 - rhythm.length) <= 16 }
            }
            guard let (length, packets) = own.max(by: { $0.packets.count < $1.packets.count }) else { continue }
            let isAlone = (sender.lastOwnToken ?? 0) > end.time - timeouts.idleRotation
            beacons.append((roster[sender.address], length, packets, isAlone))
        }
        beacons.sort { $0.packets.first.time < $1.packets.first.time }
        if let deaf = beacons.first(where: { $0.isAlone && roster.recorders.contains($0.host) }),
            addIgnoredJoins(at: deaf.host, during: deaf.packets, to: &evidence)
        {
            return
        }
        guard beacons.count > 1, let latest = beacons.last else { return }
        let all = beacons.map { $0.host }.sorted()
        // Hosts that pass the token to each other are in one ring, whatever else they send in a rhythm.
        let passing = analysis.traffic.routes.keys.filter {
            analysis.traffic.lastData(of: $0) > end.time - Threshold.passingToken
        }
        if all.count == 2, passing.contains(where: { Set([roster[$0.source], roster[$0.destination]]) == Set(all) }) {
            return
        }
        let nonMembers = all.filter { !roster.members.contains($0) }
        var odd = nonMembers.isEmpty ? beacons.filter { $0.isAlone }.map { $0.host } : nonMembers
        if odd.isEmpty, all.contains(where: roster.recorders.contains) {
            odd = all.filter { !roster.recorders.contains($0) }
        }
        if odd.isEmpty {
            let flows = analysis.traffic.flows.filter { $0.lastData > end.time - timeouts.idleRotation }
            let inRing = Set(
                flows.flatMap { [$0.sender, $0.receiver ?? $0.sender] }.map {
                    roster[analysis.traffic.senders[$0].address]
                }
            )
            if all.contains(where: inRing.contains) { odd = all.filter { !inRing.contains($0) } }
        }
        // A ring's representative has its lowest address. So if the recorder is not alone, its ring is not that of a
        // higher address.
        if odd.isEmpty, let recorder = roster.recorders.first { odd = all.filter { $0 > recorder } }
        let hasGathered = analysis.traffic.senders.contains { sender in
            sender.gatherings.all.last.map { $0.duration >= TrafficWatch.longGathering } ?? false
        }
        let text =
            "\(wording.hosts(all)) each announce a ring, by the size and rhythm of their packets, "
            + "and the rings do not merge"
        var apart = Observation(.staysApart, odd, from: latest.packets.first, until: end, text)
        apart.isOpen = true
        // After corosync 2's header of 4 bytes, a cipher fills blocks of 16, and SHA-1 adds another 4.
        let sizes = Set(beacons.map { $0.length })
        let areEncrypted = sizes.allSatisfy { $0 % 16 == 4 || $0 % 16 == 8 }
        apart.settings = sizes.count == 1 ? [.key, .cipher, .nodelist] : areEncrypted ? [.hash] : [.cipher, .hash]
        apart.apply(
            .unreadableRingsStayApart,
            when: !hasGathered && !roster.recorders.isEmpty,
            .leaves([.configMismatch]),
            "rings that hear each other merge, unless they reject the packets"
        )
        apart.apply(
            .ringsTriedToMerge,
            when: hasGathered || roster.recorders.isEmpty,
            .leaves([.configMismatch, .oneWay]),
            "one of the rings may have heard the other and tried to merge"
        )
        apart.apply(.multicastIsOpenToAll(analysis, isKnownMember: analysis.cluster != nil && nonMembers.isEmpty))
        evidence.observations.append(apart)
    }

    /// Other nodes answer the recorder's merge detects with joins, so they can read them. The joins arrive, and
    /// corosync does not react.
    private func addIgnoredJoins(at recorder: Host, during beacon: Period, to evidence: inout Evidence) -> Bool {
        let callers = analysis.traffic.senders.filter { sender in
            sender.gatherings.all.overlapping(beacon.first.time, beacon.last.time).contains {
                $0.last.time - max($0.first.time, beacon.first.time) >= Threshold.ignoredJoins
            }
        }.map { roster[$0.address] }
        guard !callers.isEmpty, !callers.contains(recorder) else { return false }
        let text =
            "\(wording.host(recorder)) stayed alone, "
            + "although joins of \(wording.hosts(Set(callers).sorted())) arrived there"
        evidence.observations.append(
            Observation(.halfConnected, [recorder], from: beacon.first, until: evidence.end, text).with {
                $0.isOpen = true
                $0.settings = [.nodelist]
                $0.apply(
                    .joinsAreIgnored,
                    when: analysis.cluster == nil || !callers.allSatisfy(roster.members.contains),
                    .adds([.configMismatch]),
                    "corosync ignores the joins of nodes that its nodelist lacks"
                )
            }
        )
        return true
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
    private func addNodelists(to evidence: inout Evidence) {
        let gatherings = GatheringEvidence(analysis, roster, wording, timeouts)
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
            let isRestless = gatherings.hasGathered(other, during: reaction)
            let text: String
            if !listed.isEmpty, listed.contains(receiver.address), !roster.members.contains(host), isIgnored {
                text = "\(wording.host(host)) sends to \(wording.host(other)), but is not in the nodelist"
            } else if analysis.usesKnet, sender.profile?.transport == .knet, receiver.profile?.transport == .knet,
                isIgnored,
                receiver.last?.time ?? 0 >= flow.packets.last.time - timeouts.pingGap
            {
                text = "\(wording.host(host)) pings \(wording.host(other)), which pings other nodes but never this one"
            } else if receiver.profile?.transport == .udpu, back == nil, roster.recorders.contains(other),
                isRestless || announcesAlike(sender, receiver, until: evidence.end),
                traffic.routes.keys.contains(where: { $0.source == receiver.address && $0.destination != $0.source })
            {
                text =
                    "\(wording.host(host)) sends to \(wording.host(other)), which calls other nodes but never this one"
            } else {
                continue
            }
            evidence.observations.append(
                Observation(
                    .settingDiffers,
                    [stopped != nil || isRestless || isAccepted(host, apartFrom: other) ? other : host],
                    from: stopped ?? flow.packets.first,
                    until: flow.packets.last,
                    text
                ).with {
                    $0.settings = [.nodelist]
                    $0.isInferred = true
                    // Over multicast, any host with the key gets into the ring, whatever its nodelist.
                    $0.apply(.multicastIsOpenToAll(analysis, isKnownMember: false))
                    $0.apply(
                        .senderHasNoReadableID,
                        when: analysis.usesMulticast && host.node == nil,
                        .adds([.duplicateNodeID]),
                        "the node id of the unknown sender is encrypted, and may be that of a member",
                        also: .bystanders()
                    )
                }
            )
        }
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
    /// Data within this time of the end shows a token that is being passed, and not one that is being resent.
    static let passingToken = Span.second
    /// A node that accepts joins would have reacted to those of this time.
    static let ignoredJoins = 2 * Span.second
}
