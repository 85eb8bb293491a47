import Dissection
import TotemWire
import WireFormat

/// Finds missing members that no packet is addressed to, from the rings and the route of the token.
struct TokenRouteEvidence {
    let analysis: CaptureAnalysis
    let roster: Roster
    let wording: Wording
    let timeouts: Timeouts

    /// The other breaks must be in `evidence` already.
    func add(to evidence: inout Evidence) {
        addDropped(to: &evidence)
        guard !analysis.usesKnet, !addLoneRecorder(to: &evidence), analysis.membership.changes.all.isEmpty else {
            return
        }
        if analysis.tokens.count > 0 { addMissingHops(to: &evidence) } else { addUnreadableHops(to: &evidence) }
    }

    /// Over multicast a member may never be seen, so that only the others' joins show that it is missing.
    private func addDropped(to evidence: inout Evidence) {
        func isUnseen(_ host: Host) -> Bool { !(roster.addresses[host] ?? []).contains { analysis.traffic.knows($0) } }
        func add(_ host: Host, contact: Moment?, onset: Moment) {
            let witnesses = roster.recorders.subtracting([host])
            for asker in witnesses.isEmpty ? roster.members.filter({ !isUnseen($0) }) : witnesses {
                evidence.visiblePairs.insert(Pair(asker, host))
                evidence.breaks.append(
                    Break(
                        asker: asker,
                        target: host,
                        manner: .silent,
                        lastContact: contact,
                        onset: onset,
                        until: evidence.end,
                        isOpen: true
                    )
                )
            }
        }
        let stalls = analysis.rotations.stalls
        var missed: Set<Host> = []
        for change in analysis.membership.changes.all {
            for departure in change.departures where departure.leave == nil && isUnseen(.node(departure.node)) {
                let onset = change.gathering ?? change.moment
                let contact = stalls.from(onset.time, by: \.to.time).first?.from ?? onset
                if missed.insert(.node(departure.node)).inserted {
                    add(.node(departure.node), contact: contact, onset: onset)
                }
            }
        }
    }

    /// If a recorder passes the token to itself and hears no peer, it is more likely isolated than the only survivor.
    private func addLoneRecorder(to evidence: inout Evidence) -> Bool {
        guard roster.members.count > 2, let recorder = roster.recorders.first else { return false }
        let senders = analysis.traffic.senders
        let known = evidence.breaks.filter {
            $0.isOpen && $0.link == nil && $0.manner == .silent && $0.asker == recorder
        }
        let lastHeard = senders.filter { roster[$0.address] != recorder }.compactMap(\.last?.time).max() ?? 0
        guard known.count == evidence.breaks.count, lastHeard <= known.map(\.onset.time).min() ?? 0,
            senders.contains(where: { $0.lastOwnToken ?? 0 > evidence.end.time - timeouts.idleRotation })
        else { return false }
        var missing =
            known.first
            ?? Break(
                asker: recorder,
                target: recorder,
                manner: .silent,
                onset: evidence.start,
                until: evidence.end,
                isOpen: true
            )
        for host in roster.members.subtracting([recorder] + known.map(\.target)).sorted() {
            missing.target = host
            evidence.visiblePairs.insert(Pair(recorder, host))
            evidence.breaks.append(missing)
        }
        return true
    }

    /// A readable token counts its hops, which gives the size of the ring.
    private func addMissingHops(to evidence: inout Evidence) {
        guard let size = analysis.rotations.ringSize, let (ring, routes) = analysis.rotations.hops, size > 0 else {
            return
        }
        let quiet = quiet(beside: routes)
        let missing = roster.members.count - size
        guard Set(evidence.breaks.map(\.target)).count < missing, quiet.count >= missing else { return }
        let text =
            "the token visits \(size) of \(roster.members.count) nodes; nothing was heard from \(wording.hosts(quiet))"
        let absent =
            [quiet, passedOver(by: routes, representative: .node(ring.representative))].first { $0.count == missing }
            ?? []
        addAbsence(of: absent, count: missing, text, to: &evidence)
    }

    /// Without the key, corosync 2's tokens are recognised by their socket. They show which hosts are missing from a
    /// ring that has never changed.
    private func addUnreadableHops(to evidence: inout Evidence) {
        let traffic = analysis.traffic
        guard traffic.senders.allSatisfy({ $0.gatherings.all.isEmpty && $0.bursts.all.isEmpty }),
            traffic.senders.allSatisfy({ $0.profile.map { $0.dialect == .corosync2 } ?? true })
        else { return }
        let routes = Set(
            traffic.routes.filter { route, flow in
                roster.isVisible(route) && traffic.flows[flow].lastData > evidence.end.time - timeouts.idleRotation
            }.keys
        )
        let absent = Set(passedOver(by: routes, representative: nil)).intersection(quiet(beside: routes)).sorted()
        guard !absent.isEmpty else { return }
        addAbsence(of: absent, count: absent.count, "the token passes over \(wording.hosts(absent))", to: &evidence)
    }

    private func addAbsence(of hosts: [Host], count: Int, _ text: String, to evidence: inout Evidence) {
        // Only some of the missing hosts may have drawn an ICMP error.
        if var known = evidence.breaks.first(where: { $0.isOpen && $0.link == nil }), !hosts.isEmpty {
            for host in Set(hosts).subtracting(evidence.breaks.map(\.target)).sorted() {
                known.target = host
                evidence.visiblePairs.insert(Pair(known.asker, host))
                evidence.breaks.append(known)
            }
            return
        }
        evidence.observations.append(
            Observation(.absent, hosts, from: evidence.start, until: evidence.end, text).with {
                $0.isOpen = true
                $0.apply(
                    .severalAreAbsent,
                    when: count > 1,
                    .leaves([.partition, .hostDown]),
                    "several daemons seldom fail at once, but a switch or a power supply takes several hosts"
                )
            }
        )
    }

    /// The members that neither sent anything nor got the token.
    private func quiet(beside routes: Set<TrafficWatch.Route>) -> [Host] {
        roster.members.subtracting(routes.map { roster[$0.destination] }).filter { host in
            !(roster.addresses[host] ?? []).contains { analysis.traffic[$0]?.first != nil }
        }.sorted()
    }

    /// The token begins at the representative and visits the members in order: by node id since corosync 3, and by
    /// address before.
    private func passedOver(by routes: Set<TrafficWatch.Route>, representative: Host?) -> [Host] {
        var order = roster.members.sorted()
        if analysis.dialect != .corosync3 {
            order = order.compactMap { roster.addresses[$0]?.first }.sorted().map { roster[$0] }
            guard order.count == roster.members.count else { return [] }
        }
        var skipped = Set(order.prefix(representative.flatMap(order.firstIndex) ?? 0))
        for route in routes {
            guard let from = order.firstIndex(of: roster[route.source]),
                let to = order.firstIndex(of: roster[route.destination])
            else {
                continue
            }
            skipped.formUnion(from < to ? order[(from + 1)..<to] : order[(from + 1)...] + order[..<to])
        }
        return skipped.sorted()
    }
}
