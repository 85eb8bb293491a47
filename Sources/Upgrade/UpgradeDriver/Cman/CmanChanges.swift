import CmanTools

/// A change that the agent makes on an upgraded node, or on the bridge's host.
package enum CmanChange: Codable, Sendable {
    case loadCIB(UpgradePlan.File)
    /// Runs the scripts of `CmanPlan.agents`.
    case installAgents([UpgradePlan.File])
    /// With the commands of `CmanPlan.Node`.
    case include(node: String, [[String]])
    case exclude(node: String, [[String]])
    case forgetFailures(group: String)
    case endStarts(group: String)
    /// Removes the default that holds all resources.
    case removeHold
    /// Deletes a setting that `plan` has added, unless the administrator has given it another value since.
    case withdraw(CIBChange)
    case startBridge([UpgradePlan.File], spareAddress: InterfaceAddress?)
    case handBridgeOver
    case confirmToBridge(node: String)
    case removeBridge

    var operations: [NodeOperation] {
        func run(_ words: String...) -> NodeOperation { NodeOperation(.run(words)) }
        let unit = NodePaths.bridgeUnit
        switch self {
        case .loadCIB(let file):
            let replacement = run("cibadmin", "--replace", "--scope=configuration", "--xml-file=\(file.path)")
            return [NodeOperation(.write(file)), replacement, NodeOperation(.delete(file.path))]
        case .installAgents(let files):
            return files.flatMap { [NodeOperation(.write($0)), run("sh", $0.path), NodeOperation(.delete($0.path))] }
        case .include(_, let commands), .exclude(_, let commands): return commands.map { NodeOperation(.run($0)) }
        case .forgetFailures(let group): return [run("crm_resource", "--cleanup", "--resource=\(group)")]
        case .endStarts(let group): return [NodeOperation(.endStarts(group: group))]
        case .removeHold: return [run("crm_attribute", "--type=rsc_defaults", "--name=target-role", "--delete")]
        case .withdraw(let change):
            return [NodeOperation(.run(CIBChange(change.setting, nil).command), if: .stillHas(change))]
        case .startBridge(let files, let address):
            return NodeChange.write(files).operations + [
                NodeOperation(.writeBridgeUnit(spareAddress: address)), NodeChange.daemonReload,
                run("systemctl", "enable", unit), run("systemctl", "start", unit),
            ]
        case .handBridgeOver:
            return [NodeOperation(.runProgram(["bridge", "--config", NodePaths.bridgeConfiguration, "--hand-over"]))]
        case .confirmToBridge(let node):
            let words = ["bridge", "--config", NodePaths.bridgeConfiguration, "--confirm-fenced=\(node)"]
            return [NodeOperation(.runProgram(words))]
        case .removeBridge:
            var operations = ["disable", "stop"].map {
                NodeOperation(.run(["systemctl", $0, unit]), if: .writtenByDriver(path: NodePaths.bridgeUnitFile))
            }
            operations += [NodeOperation(.delete(NodePaths.bridgeUnitFile)), NodeChange.daemonReload]
            operations.append(NodeOperation(.deleteTree(NodePaths.bridgeRecordings)))
            let directories = [
                NodePaths.bridgeDirectory, NodePaths.relayState, NodePaths.relayRuntime, NodePaths.bridgeLogs,
            ]
            return operations
                + directories.flatMap { NodeChange.clearing($0, of: ["\(NodePaths.bridgeInstance)[.-]*"]) }
        }
    }
}
