import Glibc
import UpgradeDriver

/// Reads the state of the node's units.
enum Systemd {
    static func states() throws -> [ServiceUnit: NodeReport.UnitState] {
        let arguments =
            ["show", "--property=Id,LoadState,ActiveState,UnitFileState"] + ServiceUnit.allCases.map(\.rawValue)
        var states = try states(from: try Tool.run("systemctl", arguments, isParsed: true, seconds: 20))
        // A mask outlives the package.
        for (unit, state) in states where state.isMasked {
            states[unit]?.isInstalled = ["/usr/lib", "/lib", "/usr/local/lib", "/run"].contains {
                access("\($0)/systemd/system/\(unit.rawValue)", F_OK) == 0
            }
        }
        return states
    }

    /// Reads a block of `NAME=VALUE` lines for each unit, in the order in which they were asked for.
    static func states(from text: String) throws -> [ServiceUnit: NodeReport.UnitState] {
        let blocks = text.split(separator: "\n\n").map(String.init)
        let areComplete = blocks.allSatisfy { $0.contains("LoadState=") && $0.contains("ActiveState=") }
        guard blocks.count == ServiceUnit.allCases.count, areComplete else {
            throw Tool.unreadable("systemctl show")
        }
        let states = blocks.map { block in
            var state = NodeReport.UnitState()
            state.isInstalled = NodeFiles.variable("LoadState", in: block) != "not-found"
            state.isActive = !["inactive", "failed"].contains(NodeFiles.variable("ActiveState", in: block))
            state.isMasked = NodeFiles.variable("LoadState", in: block) == "masked"
            state.isEnabled = NodeFiles.variable("UnitFileState", in: block) == "enabled"
            return state
        }
        return Dictionary(uniqueKeysWithValues: zip(ServiceUnit.allCases, states))
    }
}
