import OutageLedger

/// The faults that a fact shows by itself, whatever became of the contacts.
struct Witnesses {
    let ledger: Ledger
    let wording: Wording

    private var timeouts: Timeouts { ledger.timeouts }

    /// Those that explain any trouble of their hosts, or of the whole ring.
    var strong: [Fault] { identities + settings + firewalls + multicast }

    /// Those that another fault of their time can imitate.
    var weak: [Fault] { stuckMessages + paths + hosts }

    /// The facts of these kinds, in runs without a long pause.
    private func runs(_ kinds: Fact.Kind..., by key: (Fact) -> AnyHashable = { _ in 0 }) -> [[Fact]] {
        let facts = kinds.flatMap { ledger.facts($0) }.sorted { $0.from < $1.from }
        return Dictionary(grouping: facts, by: key).values.flatMap { own -> [[Fact]] in
            var reach = own[0].until
            return own.runs { _, next in
                defer { reach = max(reach, next.until) }
                return next.from - reach < timeouts.pause
            }
        }
        .sorted { ($0[0].from, $0[0].text) < ($1[0].from, $1[0].text) }
    }

    private func fault(
        _ facts: [Fact],
        _ nature: Fault.Nature,
        _ causes: Set<Cause>,
        of hosts: [Host],
        _ summary: String
    ) -> Fault {
        var fault = Fault(nature, causes, of: hosts, from: facts[0].from, until: facts.map(\.until).max() ?? 0, summary)
        for fact in facts { fault.cite(fact) }
        fault.reasons = [Fault.Reason(causes.count == 1 ? "witness" : "no witness", facts[0].text)]
        return fault
    }

    // MARK: Identities and settings

    private var identities: [Fault] {
        let strangers = runs(.strangers).map { facts in
            let hosts = Set(facts.flatMap(\.hosts)).sorted()
            // A capture that begins during a fault does not show that the recorder has been a member.
            guard ledger.sight.recorders.isDisjoint(with: hosts) else {
                return fault(
                    facts,
                    .disturbance,
                    [.foreignCluster, .oneWay, .configMismatch, .multicastBlocked],
                    of: [],
                    facts[0].text
                )
            }
            let summary =
                "another cluster uses the same multicast address and port"
                + (hosts.isEmpty ? "" : ": \(wording.hosts(hosts))")
            return fault(facts, .disturbance, [.foreignCluster], of: hosts, summary)
        }
        let newcomers = runs(.newcomersExpectFewerVotes).filter { _ in strangers.isEmpty }.map { facts in
            fault(facts, .disturbance, [.foreignCluster, .configMismatch], of: facts[0].hosts, facts[0].text).with {
                $0.settings = [.nodelist]
            }
        }
        let clones = runs(.sharedNodeID, by: { $0.hosts }).filter { _ in strangers.isEmpty }.map { facts in
            let summary =
                facts.first { !$0.frames.isEmpty }?.text ?? "two hosts use the id of \(wording.hosts(facts[0].hosts))"
            return fault(facts, .disturbance, [.duplicateNodeID], of: facts[0].hosts, summary).with {
                if ledger.transport == .udp { $0.doubts = ["a second cluster"] }
                $0.isGrave = true
                $0.until += timeouts.onset
            }
        }
        let addresses = runs(.sharedAddress, by: { $0.hosts }).map { facts in
            fault(
                facts,
                .separation,
                [.duplicateAddress],
                of: facts[0].hosts,
                "another host uses the address of \(wording.hosts(facts[0].hosts))"
            ).with {
                $0.isGrave = true
                // Each peer keeps the wrong hardware address until its entry expires.
                $0.until += timeouts.gathering
            }
        }
        return strangers + newcomers + clones + addresses
    }

    private var settings: [Fault] {
        // A host of another cluster differs in any setting.
        let strangers = Set(ledger.facts(.strangers).flatMap(\.hosts))
        let differences = runs(.settingDiffers, by: { $0.hosts }).filter { strangers.isDisjoint(with: $0[0].hosts) }.map
        { facts in
            // The packets may show less than a log does.
            let open = facts.map(\.settings).sorted { $0.count < $1.count }
            let stated = facts.first { $0.since.line != nil }?.settings ?? open[0]
            let (hosts, isKnown) = (facts[0].hosts, ledger.members.isSuperset(of: facts[0].hosts))
            // Any host can send to a multicast address.
            let mayBeStranger = ledger.transport == .udp && (!isKnown || hosts.contains { $0.node == nil })
            let causes: Set<Cause> = mayBeStranger ? [.configMismatch, .foreignCluster] : [.configMismatch]
            let summary = mayBeStranger ? facts[0].text : wording.mismatch(of: hosts, in: stated)
            return fault(facts, stated == [.nodelist] ? .disturbance : .separation, causes, of: hosts, summary).with {
                $0.settings = stated
                $0.isGrave = !mayBeStranger
            }
        }
        let timers = runs(.timeoutDiffers, .pingIntervalDiffers, .idleRingTimesOut).map { facts in
            let hosts = (facts.first { $0.kind == .timeoutDiffers } ?? facts.first { !$0.hosts.isEmpty })?.hosts ?? []
            var fault = fault(
                facts,
                .disturbance,
                [.configMismatch],
                of: hosts,
                wording.mismatch(of: hosts, in: [.timeouts])
            )
            fault.settings = [.timeouts]
            // After a reload, knet keeps its ping interval until corosync restarts.
            if facts.allSatisfy({ $0.kind == .pingIntervalDiffers }),
                ledger.facts(.stalled, fault.from, fault.until).isEmpty
            {
                fault.summary =
                    "\(hosts.isEmpty ? "a node" : wording.hosts(hosts)) pings at another interval, "
                    + "because its token timeout differs or was changed by a reload"
                fault.mayBePlanned = true
            }
            return fault
        }
        return differences + timers
    }

    private var firewalls: [Fault] {
        runs(.prohibited, by: { $0.hosts }).map { facts in
            let summary = "a firewall rejects cluster packets to \(wording.hosts(facts[0].hosts))"
            return fault(facts, .separation, [.firewallReject], of: facts[0].hosts, summary).with { $0.isGrave = true }
        }
    }

    // MARK: Paths

    /// Where the paths of these facts have their fault. Nil if no fact names a path.
    private func locate(_ facts: [Fact], lacking kind: Fact.Kind, alsoWorking: Set<Pair> = []) -> Location? {
        let failed = Set(facts.compactMap(\.pair))
        let sound = ledger.soundPaths.filter {
            $0.lacks == kind && !failed.contains(Pair($0.from, $0.to)) && facts[0].link ?? $0.link == $0.link
        }
        // A fault of one node may hit only what it sends, or only what it receives.
        let both = sound.filter { path in sound.contains { $0.from == path.to && $0.to == path.from } }
        guard let seed = facts.lazy.compactMap(\.pair).first else { return nil }
        let location = Location(
            of: seed,
            failed: failed,
            working: alsoWorking.union(both.map { Pair($0.from, $0.to) }),
            somePass: !sound.isEmpty || !alsoWorking.isEmpty,
            among: ledger.members
        )
        return location.pairs == failed ? location : Location(pairs: failed, places: [])
    }

    /// `summary` gets the place in words.
    private func pathFault(_ facts: [Fact], _ location: Location?, _ causes: Set<Cause>, _ summary: (String) -> String)
        -> Fault
    {
        let hosts = location?.place?.hosts ?? []
        let senders = Set(
            facts.map { $0.frames.isEmpty || $0.kind != .lossy ? [] : $0.hosts }.filter { $0.count == 1 }.joined()
        )
        let place =
            if hosts.count == 1 {
                " \(senders == Set(hosts) ? "from" : "to and from") \(wording.hosts(hosts))"
            } else if let location, location.place != .network {
                " between " + wording.ends(of: location.pairs)
            } else {
                ""
            }
        var fault = fault(facts, .disturbance, causes, of: hosts, summary(place))
        if let location {
            fault.involved = location.involved
            fault.pairs = location.pairs
            fault.reasons.insert(wording.reason(for: location), at: 0)
        }
        return fault
    }

    private var paths: [Fault] {
        [Fact.Kind.slow, .lossy].flatMap { kind -> [Fault] in
            let measured = runs(kind, by: { $0.link }).filter { $0[0].link != nil }
            // The token shows a fault of the ring as a whole, and adds nothing to a measured path.
            let whole = runs(kind, by: { $0.link }).filter { facts in
                facts[0].link == nil
                    && ![Fact.Kind.slow, .lossy, .lateAnswers, .heldToken].contains { other in
                        ledger.facts(other, facts[0].from - timeouts.pause, facts[0].until + timeouts.pause).contains {
                            $0.link != nil || other == .heldToken
                        }
                    }
            }
            return (measured + whole).map { facts in
                let link = facts[0].link.map { " on link \($0)" } ?? ""
                return pathFault(facts, locate(facts, lacking: kind), [kind == .slow ? .slowLink : .packetLoss]) {
                    kind == .slow ? "the network\($0) is slow\(link)" : "the network loses packets\($0)\(link)"
                }
                .with { $0.links = facts[0].link.map { [$0] } ?? [] }
            }
        }
    }

    private var multicast: [Fault] {
        runs(.multicastLost).map { facts in
            let receivers = Set(facts.flatMap(\.hosts))
            let location = locate(facts, lacking: .multicastLost)
            // An idle member sends no multicast, so the receivers are the only place that the facts give.
            return pathFault(facts, location, [.multicastBlocked]) { _ in
                "multicast does not arrive at \(wording.hosts(receivers.sorted()))"
            }
            .with { $0.isGrave = true }
        }
    }

    var stuckMessages: [Fault] {
        runs(.tooBig, .largeMessagesStuck, .multicastStuck, .messagesStuck, .retransmissions).compactMap { all in
            let large = ledger.facts(.largeLost, all[0].from, all.map(\.until).max() ?? 0)
            let facts = all.filter { $0.kind != .retransmissions || !large.isEmpty }
            guard !facts.isEmpty else { return nil }
            let kinds = Set(facts.map(\.kind))
            let senders = Set(facts.compactMap(\.path?.from)).sorted()
            // The nodes that all have a message have passed it among themselves.
            let sharing = Set(senders.flatMap { one in senders.filter { $0 != one }.map { Pair(one, $0) } })
            let location =
                large.isEmpty
                ? locate(facts, lacking: .largeLost, alsoWorking: sharing) : locate(large, lacking: .largeLost)
            if !large.isEmpty || !kinds.isDisjoint(with: [.tooBig, .largeMessagesStuck]) {
                return pathFault(facts + large, location, [.mtu]) { "large packets do not pass\($0)" }.with {
                    $0.isGrave = true
                }
            }
            if kinds.contains(.multicastStuck) {
                return pathFault(facts, location, [.multicastBlocked]) { "multicast does not pass\($0)" }.with {
                    $0.isGrave = true
                }
            }
            var causes: Set<Cause> = [.mtu, .pairBlocked, .oneWay, .packetLoss, .configMismatch, .linkDown]
            if ledger.transport ?? .udp == .udp {
                causes.formUnion([.multicastBlocked, .foreignCluster, .duplicateNodeID])
            }
            return fault(facts, .disturbance, causes, of: [], "some messages never arrive").with {
                $0.involved = Set(facts.flatMap(\.hosts)).sorted()
            }
        }
    }

    // MARK: Hosts

    private var hosts: [Fault] {
        let overloads = runs(.heldToken, .lateAnswers, by: { $0.hosts }).compactMap { facts -> Fault? in
            let hosts = facts[0].hosts
            // Only a capture on the host itself separates its delay from that of the network.
            let isOwn = facts.contains { $0.kind == .heldToken } || ledger.sight.recorders.isSuperset(of: hosts)
            guard isOwn else {
                return fault(
                    facts,
                    .disturbance,
                    [.nodeOverloaded, .slowLink],
                    of: [],
                    "\(wording.hosts(hosts)) answers late"
                ).with { $0.involved = hosts }
            }
            return fault(facts, .disturbance, [.nodeOverloaded], of: hosts, wording.overload(of: hosts))
        }
        let disks = runs(.heldCommitToken, by: { $0.hosts }).map {
            fault($0, .disturbance, [.diskSlow], of: $0[0].hosts, "\(wording.hosts($0[0].hosts)) waited for its disk")
        }
        let devices = runs(.quorumServerSilent).map { facts in
            let hosts = Set(facts.flatMap(\.hosts)).sorted()
            return fault(facts, .bystander, [.qdeviceLost], of: hosts, "\(wording.hosts(hosts)) lost the quorum device")
        }
        let rings = runs(.ringFaulty, by: { $0.link }).map { facts in
            let summary = "corosync marked ring \(facts[0].link ?? 0) as faulty, which leaves no redundancy"
            return fault(facts, .disturbance, [.linkDown], of: [], summary).with { $0.links = [facts[0].link ?? 0] }
        }
        return overloads + disks + devices + rings
    }
}

extension Location {
    fileprivate init(pairs: Set<Pair>, places: [Place]) {
        self.pairs = pairs
        self.places = places
    }
}
