import Applications
import CmanTools
import Reporting

/// A step as `apply --dry-run` shows it.
package struct StepListing: Encodable, Sendable {
    struct GateListing: Encodable, Sendable {
        var gate: Gate
        var checks: [Check]
        var condition: String?
        var duration: GateDefinition.Duration?

        init(_ definition: GateDefinition, accepted: Waivers) {
            gate = definition.name
            checks = definition.checks.filter { !accepted.contains($0) }
            condition = definition.condition?.text
            duration = definition.duration
        }

        var text: String {
            let time = duration.map { $0 == .trial ? ", for --settle and a monitor interval" : ", for --settle" } ?? ""
            let names = checks.map(\.name).joined(separator: ", ")
            return "gate \(gate.rawValue)\(time): \(names)\(suffix(condition))"
        }
    }

    struct Command: Encodable, Sendable {
        enum Place: String, Encodable, Sendable {
            case nodes, workstation
            case anyNode = "any-node"
            case eachRing = "each-ring"
        }

        var place: Place
        var nodes: [String]?
        /// As the command log will have it.
        var command: String
        var condition: String?

        var text: String { "\(nodes?.joined(separator: ",") ?? place.rawValue)# \(command)\(suffix(condition))" }
    }

    private enum CodingKeys: CodingKey {
        case step, node, purpose, text, condition, gates, commands
    }

    var step: UpgradeStep
    package var node: String?
    var purpose: VisitPurpose?
    var text: String
    var condition: String?
    var gates: [GateListing] = []
    var commands: [Command] = []
    /// The gates and the commands, in the order in which they come.
    package private(set) var details: [String] = []

    init(_ step: Step, in plan: UpgradePlan, accepted: Waivers = []) {
        self.step = step.id
        node = step.node?.name
        purpose = step.purpose
        text = step.title
        condition = step.condition?.text
        for action in step.gates.map(Action.wait) + step.actions {
            if case .wait(let definition) = action {
                let gate = GateListing(definition, accepted: accepted)
                gates.append(gate)
                details.append(gate.text)
            }
            let added = Self.commands(of: action, on: step.node, in: plan)
            commands += added
            details += added.map(\.text)
        }
    }

    package var title: String { text + suffix(condition) }

    var lines: [String] {
        (["\(node ?? "cluster"): \(title)"] + details.map { "    \($0)" }).map(\.visible)
    }

    private static func commands(of action: Action, on node: UpgradePlan.Node?, in plan: UpgradePlan) -> [Command] {
        func list(_ change: NodeChange, _ place: Command.Place, _ nodes: [String]? = nil) -> [Command] {
            change.operations.map {
                Command(place: place, nodes: nodes, command: $0.text, condition: $0.condition?.text)
            }
        }
        func listing(_ changes: [CIBChange], if condition: String) -> [Command] {
            changes.flatMap { list(.set($0), .anyNode) }.map {
                Command(place: .anyNode, command: $0.command, condition: condition)
            }
        }
        func guarding(_ setting: CIBSetting) -> [Command] {
            plan.copies(stoppedBy: setting).flatMap { copy in
                let condition = "the copy has missed writes"
                let mark = plan.mark(of: copy)?.operations ?? []
                return mark.map { Command(place: .anyNode, command: $0.text, condition: condition) }
                    + listing([plan.ban(of: copy)], if: condition)
                    + listing([plan.unban(of: copy)], if: "a later gate finds the copy in sync")
            }
        }
        switch action {
        case .send(let change, .nodes(let names)): return list(change, .nodes, names)
        case .send(let change, .eachRing): return list(change, .eachRing)
        case .set(let change):
            let stopsCopies = ["on", "-INFINITY"].contains(change.value)
            return (stopsCopies ? [] : guarding(change.setting)) + list(.set(change), .anyNode)
        case .restore(let setting): return guarding(setting) + list(.set(CIBChange(setting, "ORIGINAL")), .anyNode)
        case .forgetFailures(let group): return list(.cman(.forgetFailures(group: group)), .anyNode)
        case .renumber(let name, let id): return list(.renumber(node: name, id: id, definition: ""), .anyNode)
        case .hook(let hook):
            guard let node else { return [] }
            return [
                Command(place: .workstation, command: Shell.line(hook.command(in: plan.directory(of: hook), for: node)))
            ]
        case .convertData:
            let node = UpgradePlan.Node(name: "NODE", destination: "DESTINATION")
            return commands(of: .hook(.convertData), on: node, in: plan)
        case .startDependents: return list(.startServices(["UNIT"]), .nodes, node.map { [$0.name] })
        case .moveServices:
            let preferences = node.map(plan.preferences) ?? []
            return listing(preferences.map { CIBChange($0, "RESOURCE") }, if: "services move there")
        case .rescueServices(let failed): return commands(of: .moveServices, on: failed, in: plan)
        case .loosenConstraints(let settings):
            let renewals = settings.filter { $0.bannedNode != nil }.map { CIBChange($0, "-INFINITY").expiringIfSafe }
            return listing(settings.map { CIBChange($0, nil) }, if: "no service would move back")
                + listing(renewals, if: "a primary would move back")
        case .removeConstraints(let settings): return listing(settings.map { CIBChange($0, nil) }, if: "it was set")
        case .wait(let gate):
            return (gate.isUrgent ? plan.replicated : []).flatMap { service in
                list(.updateScores(resource: service.resource, service.kind), .anyNode).map {
                    Command(place: .anyNode, command: $0.command, condition: "a replica still lacks its score")
                }
            }
        case .proveDisks:
            let changes: [StorageChange] = [.writeProof("TOKEN", mounts: ["MOUNT"]), .removeProof(mounts: ["MOUNT"])]
            let ban = CIBChange(.unprovedDisk(resource: "GROUP", node: "NODE"), "-INFINITY")
            return changes.flatMap { list(.shell(.storage($0)), .anyNode) }.map {
                Command(place: .anyNode, command: $0.command, condition: "it runs the service")
            } + listing([ban], if: "an upgraded node does not see that")
        case .relocate(let move):
            guard let cman = plan.cman, let service = cman.services.first(where: { $0.name == move.service }) else {
                return []
            }
            let name = cman.toolName(of: service)
            let changes: [(ShellChange, node: String, data: String)] = [
                (.relocate(service: name, to: move.receiver), move.giver, "no local data"),
                (.disable(service: name), move.receiver, "local data to copy"),
                (.enable(service: name, on: move.receiver), move.receiver, "local data to copy"),
            ]
            let own = changes.flatMap { change, node, data in
                list(.shell(change), .nodes, [node]).map {
                    Command(place: .nodes, nodes: [node], command: $0.command, condition: "it has \(data)")
                }
            }
            let dependents = cman.dependents(of: service).map(cman.toolName)
            func commands(_ changes: [ShellChange]) -> [Command] {
                changes.flatMap { list(.shell($0), .anyNode) }.map {
                    Command(place: .anyNode, command: $0.command, condition: "it runs, and either has local data")
                }
            }
            return commands(dependents.reversed().map { .disable(service: $0) }) + own
                + commands(dependents.map { .enable(service: $0, on: "NODE") })
        case .forestallFailbacks:
            let command = "stop the service, copy its local files, and start it on its new node after this step"
            return [
                Command(place: .workstation, command: command, condition: "rgmanager would move one with local data")
            ]
        case .makeServicesStay:
            let condition = "it has local data; the driver then makes any failback itself, and removes this"
            return listing([CIBChange(.stickiness(group: "GROUP"), "INFINITY")], if: condition)
        case .files(let action): return action.text.map { [Command(place: .workstation, command: $0)] } ?? []
        case .saveCIB, .skipIfIdle, .manual, .measureStorage, .markDisks, .markDisksOfMove, .reportDisks,
            .noteRestingDisks, .noteProcesses:
            return []
        case .when(let condition, let action):
            return commands(of: action, on: node, in: plan).map { command in
                var command = command
                command.condition = [condition.text, command.condition].compactMap(\.self).joined(separator: " and ")
                return command
            }
        }
    }
}

private func suffix(_ condition: String?) -> String { condition.map { "  [if \($0)]" } ?? "" }
