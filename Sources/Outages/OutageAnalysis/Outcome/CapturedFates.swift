/// The state of each node at the end of a capture.
struct CapturedFates {
    let analysis: CaptureAnalysis
    let outline: Outline

    var all: [Host: Fate] {
        guard let end = analysis.recording.last, !analysis.recording.hidesRing else { return [:] }
        let evidence = outline.whole.evidence
        let observations = evidence.observations.filter { !$0.isOnlyLogged }
        let leaves = observations.filter { $0.sign == .saidGoodbye || $0.sign == .unmissed }
        let goodbyes = Dictionary(
            leaves.flatMap { leave in leave.hosts.map { ($0, leave.until) } },
            uniquingKeysWith: max
        )
        var fates: [Host: Fate] = [:]
        func note(_ hosts: [Host], _ state: EndState, _ text: String, _ moment: Moment) {
            for host in hosts { fates[host] = Fate(state, text, Sighting(moment)) }
        }
        func leave(_ hosts: [Host], _ text: String, _ moment: Moment) {
            for host in hosts {
                let isClean = goodbyes[host].map { $0 >= moment.time - outline.timeouts.onset } ?? false
                note([host], isClean ? .stopped : .down, isClean ? "left cleanly" : text, moment)
            }
        }
        // Without knet, a node sees only its neighbours in the ring, but the token counts its hops.
        if analysis.rotations.ringSize == outline.roster.members.count {
            note(Array(outline.roster.members), .running, "passes the token", evidence.start)
        }
        for sender in analysis.traffic.senders where outline.roster.members.contains(outline.roster[sender.address]) {
            guard let first = sender.first else { continue }
            note([outline.roster[sender.address]], .running, "sends cluster traffic", first)
        }
        for view in evidence.views where view.ring != nil && !view.isLogged {
            note(view.members, .running, "in the ring", view.moment)
            leave(view.left, "dropped from the ring", view.moment)
        }
        for fact in observations.sorted(by: { $0.from < $1.from }) where fact.until >= end.time - Episode.slack {
            guard fact.isOpen && fact.sign.isSilence || [.staysApart, .settingDiffers].contains(fact.sign)
            else { continue }
            leave(fact.hosts, "out of touch", Moment(time: fact.from, frame: fact.frames.first ?? 0))
        }
        for view in analysis.legacy.views { note(view.members.map(Host.node), .running, "a member", view.moment) }
        for departure in analysis.legacy.departures
        where departure.moment.time >= fates[.node(departure.node)]?.time ?? 0 {
            let isOwn = departure.by == departure.node && departure.killer == nil
            guard fates[.node(departure.node)]?.state != .stopped else { continue }
            note(
                [.node(departure.node)],
                isOwn ? .stopped : .down,
                isOwn ? "left cleanly" : "removed",
                departure.moment
            )
        }
        return fates
    }
}
