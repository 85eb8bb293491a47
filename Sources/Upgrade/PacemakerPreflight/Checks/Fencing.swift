import Reporting

/// The fencing that each node has, by the rules of Pacemaker's fencer (daemons/fenced in 2.1.5).
struct Fencing {
    /// Whether a device, or a node's fencing as a whole, can fence a node.
    enum Ability: Comparable {
        case no(reason: String)
        /// The CIB does not decide it.
        case unknown(reason: String)
        case yes

        var isPossible: Bool { if case .no = self { false } else { true } }

        var reason: String? {
            switch self {
            case .no(let reason), .unknown(let reason): reason
            case .yes: nil
            }
        }
    }

    /// A fence device, with its ability for each node.
    struct Device {
        var resource: Resource
        var abilities: [Ability]

        /// It only reports something, and cuts off no node.
        var isPassive: Bool { isKdump || resource.type == "fence_heuristics_ping" }

        /// It succeeds only while the node writes a crash dump.
        var isKdump: Bool { ["fence_kdump", "external/kdumpcheck"].contains(resource.type) }

        var isWatchdog: Bool { resource.type == "fence_watchdog" }
    }

    /// The devices that are used together, and whether they succeed.
    struct Attempt {
        var devices: [Device]
        var ability: Ability
    }

    /// How a node is fenced.
    struct Method {
        /// The levels of its topology in their order, or else each device on its own.
        var attempts: [Attempt]
        var hasTopology = false
        var ability: Ability
    }

    let upgrade: PacemakerUpgrade
    /// For each node of the upgrade.
    private(set) var methods: [Method] = []
    private(set) var devices: [Device] = []
    private var cib: PacemakerCIB { upgrade.cib }

    /// The version that renamed `stonith-enabled` and `stonith-watchdog-timeout`. Earlier ones ignore the new names.
    private static let renaming = PacemakerVersion(3, 0, 2)

    init(_ upgrade: PacemakerUpgrade) {
        self.upgrade = upgrade
        let watchdog = watchdog
        devices = cib.resources.filter(\.isFenceDevice).map { device($0, watchdog: watchdog) }
        // Without a device of its own, the watchdog serves all nodes.
        if watchdog.isPossible, !devices.contains(where: \.isWatchdog) {
            devices.append(Device(resource: .watchdog(at: cib.place), abilities: upgrade.nodes.map { _ in watchdog }))
        }
        let byID = Dictionary(devices.map { ($0.resource.id, $0) }) { first, _ in first }
        let topologies = Dictionary(grouping: cib.fencingLevels, by: \.target)
        methods = upgrade.nodes.indices.map { method(for: $0, topologies, byID) }
    }

    /// The option that turns fencing off, on old or on upgraded nodes.
    var disablingOption: Attributes.Name? {
        readings(.stonithEnabled, .fencingEnabled).first { cib.properties[$0].boolean == false }
    }

    var findings: [Finding] {
        if let option = disablingOption?.rawValue {
            return [
                .fail(
                    cib.place,
                    "fencing is disabled (\(option) is false), so a node that fails during the upgrade is not cut off",
                    remedy:
                        """
                        configure and test fencing for every node, \
                        then run `crm_attribute --name \(option) --update true`
                        """
                )
            ]
        }
        var findings: [Finding] = []
        let results = zip(upgrade.nodes, methods).map { (name: $0.name, ability: $1.ability) }
        let unfenced = results.filter { !$0.ability.isPossible }
        let uncertain = results.filter { $0.ability.isPossible && $0.ability != .yes }
        if !unfenced.isEmpty {
            findings.append(
                .fail(
                    cib.place,
                    "no working fence device covers \(Phrase.shortList(unfenced.map(\.name)))",
                    remedy: "configure one for each node, and test it with `stonith_admin --reboot NODE`"
                ).listing(unfenced.map { "\($0.name): \($0.ability.reason ?? "")" })
            )
        }
        if !uncertain.isEmpty {
            findings.append(
                .note(
                    cib.place,
                    "the CIB does not show whether \(Phrase.shortList(uncertain.map(\.name))) can be fenced",
                    remedy: "confirm it with `stonith_admin --list NODE` on another node"
                ).listing(uncertain.map { "\($0.name): \($0.ability.reason ?? "")" })
            )
        }
        if let ruled = readings(.stonithEnabled, .fencingEnabled).first(where: { cib.properties[$0] == .conditional }) {
            findings.append(
                .warn(
                    cib.place,
                    "a rule decides \(ruled.rawValue), and was not evaluated",
                    remedy: "set it to true without a rule"
                )
            )
        }
        guard findings.isEmpty else { return findings }
        let used = methods.flatMap(\.attempts).filter { $0.ability == .yes }.flatMap(\.devices).map(\.resource.id)
        return [.ok("every node has a fence device: \(Phrase.shortList(Set(used).sorted()))")]
    }

    /// The names under which old and upgraded nodes may read a renamed option.
    private func readings(_ old: Attributes.Name, _ new: Attributes.Name) -> [Attributes.Name] {
        let isSpelledAsIn1 = old == .stonithEnabled && cib.runningVersion?.major == 1 && cib.properties[old] == .unset
        let before = isSpelledAsIn1 ? .stonithEnabled1 : old
        let after = cib.properties[new] == .unset ? before : new
        if let running = cib.runningVersion, running >= Self.renaming { return [after] }
        return upgrade.target.version?.mayReach(Self.renaming) == false ? [before] : [before, after]
    }

    /// Whether lost nodes are left to their watchdog.
    private var watchdog: Ability {
        let timeouts: [Ability] = readings(.stonithWatchdogTimeout, .fencingWatchdogTimeout).map { name in
            if cib.properties[name] == .conditional { return .unknown(reason: "a rule decides \(name.rawValue)") }
            // A negative value is derived from SBD's own timeout.
            let value = cib.properties[name].value ?? "0"
            return CIBValue.seconds(value.trimmingPrefix("-")) ?? 0 > 0
                ? .yes : .no(reason: "\(name.rawValue) is not set")
        }
        let timeout = timeouts.min() ?? .yes
        guard timeout.isPossible, cib.properties[.haveWatchdog].boolean != true else { return timeout }
        return .no(reason: "a watchdog timeout is set, but have-watchdog is not true: SBD does not run")
    }

    private func device(_ resource: Resource, watchdog: Ability) -> Device {
        var device = Device(resource: resource, abilities: [])
        let id = resource.id
        let permissions = upgrade.placement.permissions(of: resource)
        let targets = Self.targets(of: resource)
        let isWatchdog = device.isWatchdog
        device.abilities = upgrade.nodes.indices.map { index in
            var conditions: [Ability] = isWatchdog ? [watchdog] : []
            switch targets {
            case .all: break
            case .listed(let names):
                if !names.contains(upgrade.nodes[index].name.lowercased()) { return .no(reason: Self.notListed) }
            case .unknown(let reason): if !isWatchdog { conditions.append(.unknown(reason: "\(id) \(reason)")) }
            }
            if resource.isStopped { return .no(reason: "\(id) is stopped (target-role)") }
            if resource.meta[.targetRole] == .conditional {
                conditions.append(.unknown(reason: "a rule decides the target-role of \(id)"))
            }
            // A node that is lost cannot fence itself, except by its watchdog.
            let executors = permissions.indices.filter { $0 != index || permissions.count == 1 }.map { permissions[$0] }
            if !isWatchdog, !executors.contains(true) {
                conditions.append(
                    executors.contains(nil)
                        ? .unknown(reason: "rules decide where \(id) may run")
                        : .no(reason: "\(id) is not allowed to run on any other node")
                )
            }
            let others = upgrade.nodes.indices.filter { $0 != index }.map { upgrade.status(of: upgrade.nodes[$0]) }
            if !others.isEmpty, others.allSatisfy({ $0?.failedResources.contains(id) == true }) {
                conditions.append(.unknown(reason: "\(id) has failed on every other node"))
            }
            return conditions.min() ?? .yes
        }
        return device
    }

    private static let notListed = "no device has it in pcmk_host_list or pcmk_host_map"

    private enum Targets {
        case all
        /// In lower case.
        case listed(Set<String>)
        case unknown(reason: String)
    }

    /// The nodes that a device claims (`target_list_type` and `can_fence_host_with_device`).
    private static func targets(of device: Resource) -> Targets {
        let list = device.parameters[.hostList]
        let map = device.parameters[.hostMap]
        let check = device.parameters[.hostCheck]
        if [list, map, check].contains(.conditional) {
            return .unknown(reason: "has its targets in a set with a rule")
        }
        let defaultCheck = list == .unset && map == .unset ? "dynamic-list" : "static-list"
        switch check.value?.lowercased() ?? defaultCheck {
        case "none": return .all
        case "static-list":
            let listed: [Substring] = (list.value ?? "").lowercased().split {
                $0 == "," || $0 == ";" || $0.isWhitespace
            }
            let entries: [Substring] = (map.value ?? "").lowercased().split { $0 == ";" || $0.isWhitespace }
            let mapped = entries.compactMap { entry in entry.firstIndex { $0 == ":" || $0 == "=" }.map { entry[..<$0] }
            }
            return .listed(Set((listed + mapped).map(String.init)))
        default: return .unknown(reason: "asks its agent which nodes it can fence")
        }
    }

    private typealias Topologies = [PacemakerCIB.FencingLevel.Target: [PacemakerCIB.FencingLevel]]

    private func method(for index: Int, _ topologies: Topologies, _ byID: [String: Device]) -> Method {
        let node = upgrade.nodes[index]
        // Levels for the node's name come before those for a pattern or an attribute (`find_topology_for_host`).
        var matching = topologies[.node(node.name.lowercased())].map { [$0] } ?? []
        var isUncertain = false
        for (target, levels) in matching.isEmpty ? topologies : [:] {
            let matches: Bool? =
                switch target {
                case .node: false
                case .pattern(let text): NamePattern(text)?.matches(node.name)
                case .attribute(let name, let value):
                    node.attributes[named: name] == .conditional ? nil : node.attributes[named: name].value == value
                }
            if matches == true { matching.append(levels) }
            isUncertain = isUncertain || matches == nil
        }
        guard !isUncertain, matching.count <= 1 else {
            return Method(
                attempts: [],
                ability: .unknown(reason: "the fencing topology does not show which levels apply to it")
            )
        }
        guard let levels = matching.first else {
            let attempts = devices.filter { $0.abilities[index] != .no(reason: Self.notListed) }.map {
                attempt([$0], on: index)
            }
            let watchdogHint =
                cib.properties[.stonithWatchdogTimeout].or(cib.properties[.fencingWatchdogTimeout]) != .unset
            let watchdogReason = watchdogHint ? watchdog.reason : nil
            let reason = devices.isEmpty ? (watchdogReason ?? "the CIB has no fence device") : Self.notListed
            return Method(attempts: attempts, ability: attempts.map(\.ability).max() ?? .no(reason: reason))
        }
        let attempts = levels.sorted { $0.index < $1.index }.map { level in
            guard
                let missing = level.devices.first(where: {
                    byID[$0]?.abilities[index] ?? .no(reason: Self.notListed) == .no(reason: Self.notListed)
                })
            else { return attempt(level.devices.compactMap { byID[$0] }, on: index) }
            let problem = byID[missing] == nil ? "does not exist" : "does not list this node"
            return Attempt(
                devices: [],
                ability: .no(reason: "fencing level \(level.index) needs \(missing), which \(problem)")
            )
        }
        let best = attempts.map(\.ability).max() ?? .yes
        let reasons = attempts.compactMap(\.ability.reason).joined(separator: "; ")
        return Method(attempts: attempts, hasTopology: true, ability: best.isPossible ? best : .no(reason: reasons))
    }

    /// All of `devices` must succeed, and one of them must cut the node off.
    func attempt(_ devices: [Device], on index: Int) -> Attempt {
        guard devices.contains(where: { !$0.isPassive }) else {
            let names = devices.isEmpty ? "an empty fencing level" : Phrase.shortList(devices.map(\.resource.label))
            return Attempt(devices: devices, ability: .no(reason: "\(names) cannot power off or cut off a node"))
        }
        if let kdump = devices.first(where: \.isKdump) {
            let reason =
                """
                \(kdump.resource.id) fails unless the node has crashed, and with it its whole fencing level; \
                give it a level of its own
                """
            return Attempt(devices: devices, ability: .no(reason: reason))
        }
        return Attempt(devices: devices, ability: devices.map { $0.abilities[index] }.min() ?? .yes)
    }
}
