import DaemonQueries
import PacemakerPreflight
import UpgradeDriver

/// Whether this node can fence each of its running peers.
///
/// Its own plug is left out, because a node often cannot reach its own BMC. So are the plugs of nodes that are down,
/// whose services may be waiting for this node.
struct FenceProbes {
    private typealias Verdicts = [String: [String: FenceDevice.Verdict]]

    /// Pacemaker lets another node use a device that this one may not. One of them will be away for its upgrade.
    private static let neededDelegates = 2

    private let node: String
    private let targets: [FenceDevice.Target]
    private let routes: FenceRoutes
    /// Without the watchdog, for which the fencer runs no agent.
    private let devices: [String: ConfiguredResource]

    /// With `isJoining`, `text` is a peer's CIB, and this node's cluster stack does not run yet.
    init(cib text: String, on node: String, running: [String], isJoining: Bool) throws {
        let cib = try CIBElement(text)
        let entries = Dictionary(grouping: cib.descendants("node")) { $0["uname"] }
        let members = cib.descendants("node_state").filter { $0["join"] == "member" }.map { $0["uname"] }
        self.node = node
        targets = Set(running).subtracting([node]).sorted().map {
            .init(name: $0, id: entries[$0]?.first?["id"], isInRing: !isJoining && members.contains($0))
        }
        let nodes = zip(1..., Set(running + [node]).sorted()).map { id, name in
            CIBElement(
                name: "node",
                attributes: ["id": "\(id)", "uname": name],
                children: entries[name]?.first?.children ?? []
            )
        }
        let completed = Self.configuration(of: cib, with: nodes, admitting: isJoining ? node : nil)
        routes = FenceRoutes(try PacemakerCIB(text: completed.text, file: "live CIB"))
        let resources = ConfiguredResource.all(in: cib, on: node).filter {
            $0.standard == "stonith" && $0.type != "fence_watchdog"
        }
        devices = Dictionary(resources.map { ($0.id, $0) }) { first, _ in first }
    }

    /// Until a node has moved from cman, the CIB lists it as a remote node, and bans every resource from it.
    private static func configuration(of element: CIBElement, with nodes: [CIBElement], admitting joiner: String?)
        -> CIBElement
    {
        var result = element
        switch element.name {
        case "cib", "configuration":
            result.children = element.children.map { configuration(of: $0, with: nodes, admitting: joiner) }
        case "status": result.children = []
        case "nodes": result.children = nodes
        case "constraints" where joiner != nil:
            result.children.removeAll { $0["rsc-pattern"] == ".*" && $0["node"] == joiner }
        default: break
        }
        return result
    }

    /// By device, or by the peer that none covers.
    func results(on host: FenceHost = FenceHost()) -> [String: ProbeResult] {
        guard !targets.isEmpty, !routes.onlyVotes(node) else { return [:] }
        if let option = routes.disablingOption {
            return [option: Self.failure("fencing is disabled (\(option) is false)")]
        }
        let verdicts = askDevices(on: host)
        var results: [String: ProbeResult] = [:]
        for target in targets {
            results.merge(judge(target.name, verdicts)) { earlier, later in
                var merged = earlier.monitor == nil ? earlier : later
                merged.mismatches = [earlier, later].compactMap(\.mismatches).first { !$0.isEmpty } ?? []
                return merged
            }
        }
        return results
    }

    /// Devices with one address take turns, because many accept only one login at a time.
    private func askDevices(on host: FenceHost) -> Verdicts {
        var questions: [String: [FenceDevice.Target]] = [:]
        for target in targets {
            for id in Set(routes.routes(to: target.name).routes.joined())
            where routes.nodes(thatMayUse: id).contains(node) {
                questions[id, default: []].append(target)
            }
        }
        let queues = Dictionary(grouping: questions.keys.sorted().compactMap { devices[$0] }) {
            $0["ip"] ?? $0["ipaddr"]
        }
        let jobs = queues.values.map { queue -> @Sendable () -> [(String, [String: FenceDevice.Verdict])] in
            { [questions] in queue.map { ($0.id, FenceDevice.verdicts(of: $0, on: questions[$0.id] ?? [], host: host)) }
            }
        }
        return Dictionary(uniqueKeysWithValues: Parallel.run(jobs).joined())
    }

    /// A device may fail if another route has reached the plug, as with a VM that runs on one of several hosts.
    private func judge(_ target: String, _ verdicts: Verdicts) -> [String: ProbeResult] {
        let (all, gap) = routes.routes(to: target)
        if let gap { return [target: Self.failure("no fence device covers \(target): \(gap)")] }
        let delegates = targets.filter { $0.isInRing && $0.name != target }.map(\.name)
        func verdict(_ id: String) -> FenceDevice.Verdict? { verdicts[id]?[target] }
        func refusal(_ id: String) -> String? {
            if let verdict = verdict(id) { return verdict == .notCovered ? "\(id) does not list it" : nil }
            let isDelegated = routes.nodes(thatMayUse: id).intersection(delegates).count >= Self.neededDelegates
            return devices[id] == nil || isDelegated ? nil : "constraints keep \(id) off \(node)"
        }
        let usable = all.filter { $0.allSatisfy { refusal($0) == nil } }
        guard !usable.isEmpty else {
            let reasons = Set(all.joined().compactMap(refusal)).sorted().joined(separator: "; ")
            return [
                target: Self.failure("cannot fence \(target) (\(reasons.isEmpty ? "no device lists it" : reasons))")
            ]
        }
        let isProven = usable.contains { route in
            route.allSatisfy { verdict($0)?.fault == nil } && route.contains { verdict($0) == .reached }
        }
        var results: [String: ProbeResult] = [:]
        for id in usable.joined() {
            switch verdict(id) {
            case .reached: results[id] = Self.pass(remark: nil)
            case .fails(let text) where isProven:
                results[id] = Self.pass(remark: "\(node) can fence \(target) only with another device: \(text).")
            case .fails(let text), .wrongPlug(let text): results[id] = Self.failure(text)
            case .unproven: results[id] = Self.pass(remark: "Not checked: the plugs of \(id), which gives no `status`.")
            case nil where devices[id] == nil:
                results[id] = Self.pass(remark: "Not checked: fencing by watchdog, which only a reset could prove.")
            case nil, .notCovered: break
            }
        }
        return results
    }

    private static func pass(remark: String?) -> ProbeResult {
        var result = ProbeResult(monitor: remark == nil ? ProbeResult.success : nil, validation: nil)
        result.reason = remark
        result.mismatches = []
        return result
    }

    private static func failure(_ text: String) -> ProbeResult {
        var result = ProbeResult(monitor: nil, validation: nil)
        result.mismatches = [.init(.system, text)]
        return result
    }
}
