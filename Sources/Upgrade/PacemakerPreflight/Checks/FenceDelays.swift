/// How long Pacemaker and the fence agents wait before they fence a node.
struct FenceDelays {
    /// The seconds that pass before a node is fenced, and the settings that they come from.
    struct Delay {
        var least = 0
        var most = 0
        var causes: [String] = []

        mutating func add(_ other: Delay) {
            least += other.least
            most += other.most
            causes += other.causes
        }

        var text: String { least == most ? "\(least) s" : "\(least) to \(most) s" }
    }

    struct Unknown: Error {
        var reason: String
    }

    let cib: PacemakerCIB

    /// The first version in which `pcmk_delay_base` can have a value for each node.
    static let delayMaps = PacemakerVersion(2, 1, 2)
    /// How long fence_kdump waits for a message by default.
    private static let kdumpTimeout = 60

    var hasDelayMaps: Bool { cib.runningVersion.map { $0 >= Self.delayMaps } ?? true }

    func delay(of method: Fencing.Method, against node: String) throws(Unknown) -> Delay {
        guard !method.attempts.isEmpty else {
            throw Unknown(reason: "the fencing topology does not show which levels apply to \(node)")
        }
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
        return Delay(
            least: delays.map(\.least).min() ?? 0,
            most: delays.map(\.most).max() ?? 0,
            causes: delays.flatMap(\.causes)
        )
    }

    /// `schedule_stonith_command` in Pacemaker's daemons/fenced/fenced_commands.c, and then the agent's own delay.
    func delay(of device: Fencing.Device, against node: String) throws(Unknown) -> Delay {
        let resource = device.resource
        var causes: [String] = []
        func seconds(_ name: Attributes.Name) throws(Unknown) -> Int? {
            let setting = resource.parameters[name]
            guard setting != .conditional else {
                throw Unknown(reason: "a rule decides \(name.rawValue) of \(resource.id)")
            }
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
        let base = try seconds(.delayBase) ?? 0
        let limit = try seconds(.delayMax) ?? 0
        var own = try seconds(.delay) ?? 0
        if resource.type == "fence_kdump" {
            let timeout = try seconds(.timeout)
            if timeout == nil {
                causes.append("\(resource.id) waits for a crash dump for \(Self.kdumpTimeout) s, its default timeout")
            }
            own += timeout ?? Self.kdumpTimeout
        }
        let most = limit > 0 ? limit : base
        return Delay(least: min(base, most) + own, most: most + own, causes: causes)
    }

    /// The value for `node` in `5s` or `node1:5s;node2:0s`. Like `get_action_delay_base`, it takes the first name that
    /// `node` starts with.
    private func baseDelay(_ text: String, against node: String) -> String? {
        guard text.contains(":") else { return text }
        guard hasDelayMaps else { return nil }
        let entries = text.lowercased().split { $0 == ";" || $0.isWhitespace }.map {
            $0.split(separator: ":", maxSplits: 1)
        }
        let name = node.lowercased()
        return entries.first { $0.count == 2 && name.hasPrefix($0[0]) }.map { String($0[1]) }
    }

    /// `priority-fencing-delay` protects the node with the more important resources, and during the upgrade that is
    /// each node in turn.
    func priorityDelay() throws(Unknown) -> Delay {
        let setting = cib.properties[.priorityFencingDelay]
        let hasPriorities = cib.resources.contains {
            $0.meta[.priority] != .unset && $0.meta[.priority].value.flatMap(CIBValue.score) != 0
        }
        guard hasPriorities, setting != .unset else { return Delay() }
        guard let value = setting.value, let seconds = CIBValue.seconds(value) else {
            throw Unknown(reason: "priority-fencing-delay is not a plain duration")
        }
        return seconds == 0
            ? Delay()
            : Delay(most: seconds, causes: ["priority-fencing-delay=\(value), while it runs resources with a priority"])
    }
}
