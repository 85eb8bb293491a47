import Reporting

/// Two nodes that lose contact fence each other, and the one whose fencing is delayed longer survives. That must be the node that is
/// upgraded last, because it cannot rejoin a newer Pacemaker.
struct FenceRace {
    /// The seconds that pass before a node is fenced, and the settings that they come from.
    private struct Delay {
        var least = 0
        var most = 0
        var causes: [String] = []

        mutating func add(_ other: Delay) { (least, most, causes) = (least + other.least, most + other.most, causes + other.causes) }

        var text: String { least == most ? "\(least) s" : "\(least) to \(most) s" }
    }

    private struct Unknown: Error {
        var reason: String
    }

    private let fencing: Fencing
    private var cib: PacemakerCIB { fencing.upgrade.cib }

    /// Since then, `pcmk_delay_base` can have a value for each node.
    private static let delayMaps = PacemakerVersion(2, 1, 2)
    /// How long fence_kdump waits for a message by default.
    private static let kdumpTimeout = 60
    /// No fence timeout in use is longer.
    private static let longestDelay = 3600

    init(_ fencing: Fencing) { self.fencing = fencing }

    /// For each node, the devices that a delay can be set on.
    private var devices: [[Fencing.Device]] {
        fencing.methods.map { $0.attempts.filter(\.ability.isPossible).flatMap(\.devices).filter { !$0.isWatchdog && !$0.isPassive } }
    }

    /// What makes the last node win: its fencing is delayed, and nothing else. Empty if the devices do not allow that.
    var changes: [PacemakerUpgrade.DelayChange] {
        let (devices, nodes) = (devices.map { $0.map(\.resource) }, fencing.upgrade.nodes)
        guard nodes.count == 2, !devices[1].isEmpty else { return [] }
        let (ofFirst, ofLast) = (Set(devices[0].map(\.id)), Set(devices[1].map(\.id)))
        guard ofFirst.isDisjoint(with: ofLast) || hasDelayMaps else { return [] }
        var seen: Set<String> = []
        var changes = devices.joined().filter { seen.insert($0.id).inserted }.flatMap { device in
            let base = ofFirst.contains(device.id) ? "\(nodes[1].name):5s" : "5s"
            let wanted: [(Attributes.Name, String?)] = [
                (.delayBase, ofLast.contains(device.id) ? base : nil), (.delayMax, nil), (.delay, nil),
            ]
            return wanted.filter { device.parameters[$0].value != $1 }.map {
                PacemakerUpgrade.DelayChange(device: device.id, name: $0.rawValue, value: $1)
            }
        }
        if cib.properties[.priorityFencingDelay] != .unset { changes.append(.init(name: Attributes.Name.priorityFencingDelay.rawValue)) }
        return changes
    }

    var findings: [Finding] {
        let (nodes, methods) = (fencing.upgrade.nodes, fencing.methods)
        guard nodes.count == 2, fencing.disablingOption == nil, methods.allSatisfy(\.ability.isPossible) else { return [] }
        let (first, last) = (nodes[0].name, nodes[1].name)
        let devices = devices
        if devices.allSatisfy(\.isEmpty), methods.allSatisfy({ !$0.attempts.isEmpty }) {
            return [.note(cib.place, "both nodes are fenced by their watchdogs only, so quorum decides which survives, not a delay")]
        }
        var (ofFirst, ofLast) = (Delay(), Delay())
        do throws(Unknown) {
            (ofFirst, ofLast) = (try delay(of: methods[0], against: first), try delay(of: methods[1], against: last))
            ofFirst.add(try priorityDelay())
        } catch {
            return [
                .warn(
                    cib.place,
                    "it is unknown whether \(last) wins a fence race, because \(error.reason)",
                    remedy: "use plain values for the upgrade (docs/two-nodes.md#make-the-old-node-win-a-fence-race)"
                )
            ]
        }
        let found = "\(last) is fenced after \(ofLast.text) and \(first) after \(ofFirst.text)"
        let causes = ofLast.causes.map { "against \(last): \($0)" } + ofFirst.causes.map { "against \(first): \($0)" }
        let place = devices[1].first?.resource.place ?? cib.place
        guard ofLast.most <= Self.longestDelay else {
            let summary = "the fencing of \(last) is delayed by more than \(Self.longestDelay) s, and all recovery waits for it"
            return [.warn(place, summary, remedy: "use a delay of a few seconds").listing(causes)]
        }
        guard ofLast.least <= ofFirst.most else { return [.ok("\(found), so \(last), the old node, wins a fence race")] }
        let summary = "\(found), so \(last), the old node, can lose a fence race and could not rejoin"
        let advice =
            ofLast.least > 0
            ? "remove the delays against \(first) for the upgrade" : remedy(devices, last: last, hasOthers: ofFirst.most > 0)
        return [.warn(place, summary, remedy: advice).listing(causes)]
    }

    private func remedy(_ devices: [[Fencing.Device]], last: String, hasOthers: Bool) -> String {
        let (ofFirst, ofLast) = (Set(devices[0].map(\.resource.id)), devices[1].map(\.resource.id))
        let isShared = ofLast.contains(where: ofFirst.contains)
        let removal = hasOthers ? ", and remove the other delays for the upgrade" : ""
        guard !ofLast.isEmpty, !isShared || hasDelayMaps else {
            let reason = isShared ? " (a delay for each node needs Pacemaker \(Self.delayMaps))" : ""
            return "give \(last) a fence device of its own with pcmk_delay_base=5s\(reason)\(removal)"
        }
        return "set pcmk_delay_base=\(isShared ? "\"\(last):5s\"" : "5s") on \(Phrase.list(ofLast))\(removal)"
    }

    private var hasDelayMaps: Bool { cib.runningVersion.map { $0 >= Self.delayMaps } ?? true }

    private func delay(of method: Fencing.Method, against node: String) throws(Unknown) -> Delay {
        guard !method.attempts.isEmpty else { throw Unknown(reason: "the fencing topology does not show which levels apply to \(node)") }
        var total = Delay()
        if method.hasTopology {
            // Levels that only wait for a crash dump take their time before the first level that fences.
            for attempt in method.attempts where attempt.ability.isPossible || attempt.devices.allSatisfy(\.isPassive) {
                for device in attempt.devices { total.add(try delay(of: device, against: node)) }
                if attempt.ability.isPossible { break }
            }
            return total
        }
        // Pacemaker may choose any device, and uses the watchdog only if there is no other.
        var delays: [Delay] = []
        for device in method.attempts.filter(\.ability.isPossible).flatMap(\.devices) where !device.isWatchdog {
            delays.append(try delay(of: device, against: node))
        }
        return Delay(least: delays.map(\.least).min() ?? 0, most: delays.map(\.most).max() ?? 0, causes: delays.flatMap(\.causes))
    }

    /// `schedule_stonith_command` in Pacemaker's daemons/fenced/fenced_commands.c, and then the agent's own delay.
    private func delay(of device: Fencing.Device, against node: String) throws(Unknown) -> Delay {
        let resource = device.resource
        var causes: [String] = []
        func seconds(_ name: Attributes.Name) throws(Unknown) -> Int? {
            let setting = resource.parameters[name]
            guard setting != .conditional else { throw Unknown(reason: "a rule decides \(name.rawValue) of \(resource.id)") }
            guard let written = setting.value else { return nil }
            guard let value = name == .delayBase ? baseDelay(written, against: node) : written else {
                let reason = hasDelayMaps ? "has no value for \(node)" : "Pacemaker before \(Self.delayMaps) ignores"
                causes.append("\(resource.id) has \(name.rawValue)=\(written), which \(reason)")
                return nil
            }
            guard let seconds = CIBValue.seconds(value) else {
                throw Unknown(reason: "\(name.rawValue)=\(written) of \(resource.id) is not a duration")
            }
            if seconds > 0 { causes.append("\(resource.id) has \(name.rawValue)=\(written)") }
            return seconds
        }
        let (base, limit) = (try seconds(.delayBase) ?? 0, try seconds(.delayMax) ?? 0)
        var own = try seconds(.delay) ?? 0
        if resource.type == "fence_kdump" {
            let timeout = try seconds(.timeout)
            if timeout == nil { causes.append("\(resource.id) waits for a crash dump for \(Self.kdumpTimeout) s, its default timeout") }
            own += timeout ?? Self.kdumpTimeout
        }
        let most = limit > 0 ? limit : base
        return Delay(least: min(base, most) + own, most: most + own, causes: causes)
    }

    /// The value for `node` in `5s` or `node1:5s;node2:0s`. Like `get_action_delay_base`, it takes the first name that `node` starts with.
    private func baseDelay(_ text: String, against node: String) -> String? {
        guard text.contains(":") else { return text }
        guard hasDelayMaps else { return nil }
        let entries = text.lowercased().split { $0 == ";" || $0.isWhitespace }.map { $0.split(separator: ":", maxSplits: 1) }
        let name = node.lowercased()
        return entries.first { $0.count == 2 && name.hasPrefix($0[0]) }.map { String($0[1]) }
    }

    /// `priority-fencing-delay` protects the node with the more important resources, and during the upgrade that is each node in turn.
    private func priorityDelay() throws(Unknown) -> Delay {
        let setting = cib.properties[.priorityFencingDelay]
        let hasPriorities = cib.resources.contains { $0.meta[.priority] != .unset && $0.meta[.priority].value.flatMap(CIBValue.score) != 0 }
        guard hasPriorities, setting != .unset else { return Delay() }
        guard let value = setting.value, let seconds = CIBValue.seconds(value) else {
            throw Unknown(reason: "priority-fencing-delay is not a plain duration")
        }
        return seconds == 0
            ? Delay() : Delay(most: seconds, causes: ["priority-fencing-delay=\(value), while it runs resources with a priority"])
    }
}
