import Reporting

/// Two nodes that lose contact fence each other, and the one whose fencing is delayed longer survives. That must be the
/// node that is upgraded last, because it cannot rejoin a newer Pacemaker.
struct FenceRace {
    private let fencing: Fencing
    private var cib: PacemakerCIB { fencing.upgrade.cib }
    private var delays: FenceDelays { FenceDelays(cib: cib) }

    /// No fence timeout in use is longer.
    private static let longestDelay = 3600
    private static let shortestDelay = 5

    init(_ fencing: Fencing) { self.fencing = fencing }

    /// For each node, the devices that a delay can be set on.
    private var devices: [[Fencing.Device]] {
        fencing.methods.map {
            $0.attempts.filter(\.ability.isPossible).flatMap(\.devices).filter { !$0.isWatchdog && !$0.isPassive }
        }
    }

    /// The changes that make the last node win: only its fencing is delayed. Empty if the devices do not allow that.
    var changes: [PacemakerUpgrade.DelayChange] {
        let devices = devices.map { $0.map(\.resource) }
        let nodes = fencing.upgrade.nodes
        guard nodes.count == 2, !devices[1].isEmpty else { return [] }
        let ofFirst = Set(devices[0].map(\.id))
        let ofLast = Set(devices[1].map(\.id))
        guard ofFirst.isDisjoint(with: ofLast) || delays.hasDelayMaps else { return [] }
        let delay = "\(headStart)s"
        var seen: Set<String> = []
        var changes = devices.joined().filter { seen.insert($0.id).inserted }.flatMap { device in
            let base = ofFirst.contains(device.id) ? "\(nodes[1].name):\(delay)" : delay
            let wanted: [(Attributes.Name, String?)] = [
                (.delayBase, ofLast.contains(device.id) ? base : nil), (.delayMax, nil), (.delay, nil),
            ]
            return wanted.filter { device.parameters[$0].value != $1 }.map {
                PacemakerUpgrade.DelayChange(device: device.id, name: $0.rawValue, value: $1)
            }
        }
        if cib.properties[.priorityFencingDelay] != .unset {
            changes.append(.init(name: Attributes.Name.priorityFencingDelay.rawValue))
        }
        return changes
    }

    /// In seconds. A cluster that gives either node a longer one may need that much, so it is kept.
    private var headStart: Int {
        let own = zip(devices, fencing.upgrade.nodes).flatMap { devices, node in
            devices.compactMap { try? delays.delay(of: $0, against: node.name).least }
        }
        return own.filter { $0 <= Self.longestDelay }.reduce(Self.shortestDelay, max)
    }

    var findings: [Finding] {
        let nodes = fencing.upgrade.nodes
        let methods = fencing.methods
        guard nodes.count == 2, fencing.disablingOption == nil, methods.allSatisfy(\.ability.isPossible) else {
            return []
        }
        let first = nodes[0].name
        let last = nodes[1].name
        let devices = devices
        if devices.allSatisfy(\.isEmpty), methods.allSatisfy({ !$0.attempts.isEmpty }) {
            return [
                .note(
                    cib.place,
                    "both nodes are fenced by their watchdogs only, so quorum decides which survives, not a delay"
                )
            ]
        }
        var ofFirst = FenceDelays.Delay()
        var ofLast = FenceDelays.Delay()
        do throws(FenceDelays.Unknown) {
            ofFirst = try delays.delay(of: methods[0], against: first)
            ofLast = try delays.delay(of: methods[1], against: last)
            ofFirst.add(try delays.priorityDelay())
        } catch {
            return [
                .warn(
                    cib.place,
                    "it is unknown whether \(last) wins a fence race, because \(error.reason)",
                    remedy:
                        """
                        use plain values for the upgrade \
                        (\(Documentation.path("docs/upgrade/two-node-clusters.md#make-the-old-node-win-a-fence-race")))
                        """
                )
            ]
        }
        let found = "\(last) is fenced after \(ofLast.text) and \(first) after \(ofFirst.text)"
        let causes = ofLast.causes.map { "against \(last): \($0)" } + ofFirst.causes.map { "against \(first): \($0)" }
        let place = devices[1].first?.resource.place ?? cib.place
        guard ofLast.most <= Self.longestDelay else {
            let summary =
                "the fencing of \(last) is delayed by more than \(Self.longestDelay) s, and all recovery waits for it"
            return [.warn(place, summary, remedy: "use a delay of a few seconds").listing(causes)]
        }
        guard ofLast.least <= ofFirst.most else {
            return [.ok("\(found), so \(last), the old node, wins a fence race")]
        }
        let summary = "\(found), so \(last), the old node, can lose a fence race and could not rejoin"
        let advice =
            ofLast.least > 0
            ? "remove the delays against \(first) for the upgrade"
            : remedy(devices, last: last, hasOthers: ofFirst.most > 0)
        return [.warn(place, summary, remedy: advice).listing(causes)]
    }

    private func remedy(_ devices: [[Fencing.Device]], last: String, hasOthers: Bool) -> String {
        let ofFirst = Set(devices[0].map(\.resource.id))
        let ofLast = devices[1].map(\.resource.id)
        let isShared = ofLast.contains(where: ofFirst.contains)
        let removal = hasOthers ? ", and remove the other delays for the upgrade" : ""
        guard !ofLast.isEmpty, !isShared || delays.hasDelayMaps else {
            let reason = isShared ? " (a delay for each node needs Pacemaker \(FenceDelays.delayMaps))" : ""
            return "give \(last) a fence device of its own with pcmk_delay_base=5s\(reason)\(removal)"
        }
        return "set pcmk_delay_base=\(isShared ? "\"\(last):5s\"" : "5s") on \(Phrase.shortList(ofLast))\(removal)"
    }
}
