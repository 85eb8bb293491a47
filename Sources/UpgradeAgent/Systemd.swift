import Glibc
import UpgradeEngine

/// The node's systemd, through `systemctl`.
enum Systemd {
    static let directory = "/etc/systemd/system"

    /// Package scripts and migration tools start these, even if they are disabled.
    private static let masked: [ServiceUnit] = [.corosync, .pacemaker, .pacemakerRemote]

    static func states() throws -> [ServiceUnit: NodeReport.UnitState] {
        let arguments = ["show", "--property=Id,LoadState,ActiveState,UnitFileState"] + ServiceUnit.allCases.map(\.rawValue)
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
        guard blocks.count == ServiceUnit.allCases.count else {
            throw Obstacle(.stepFailed, "the output of `systemctl show` cannot be read")
        }
        let states = blocks.map { block in
            var state = NodeReport.UnitState()
            state.isInstalled = !["not-found", nil].contains(NodeFiles.variable("LoadState", in: block))
            state.isActive = !["inactive", "failed", nil].contains(NodeFiles.variable("ActiveState", in: block))
            state.isMasked = NodeFiles.variable("LoadState", in: block) == "masked"
            state.isEnabled = NodeFiles.variable("UnitFileState", in: block) == "enabled"
            return state
        }
        return Dictionary(uniqueKeysWithValues: zip(ServiceUnit.allCases, states))
    }

    /// Runs `systemctl VERB` on `units`, if there are any. Pacemaker's own unit allows half an hour for its stop.
    static func control(_ verb: String, _ units: [ServiceUnit]) throws {
        if !units.isEmpty { try Tool.run("systemctl", [verb] + units.map(\.rawValue), seconds: 1900) }
    }

    static func reload() throws { try Tool.run("systemctl", ["daemon-reload"]) }

    /// Stops the stack from the top. Only then is it disabled, so a stack that still runs is as it was.
    static func stopStack() throws {
        let states = try states()
        for unit in ServiceUnit.stack.reversed() where states[unit]?.isActive == true { try control("stop", [unit]) }
        try control("disable", ServiceUnit.stack.filter { states[$0]?.isEnabled == true })
        // A unit file of the administrator's own cannot be masked, and a masked unit needs nothing.
        try control("mask", masked.filter { states[$0]?.isInstalled == true && access("\(directory)/\($0.rawValue)", F_OK) != 0 })
        try NodeFiles.flush(directory: directory)
    }

    static func unmaskStack() throws {
        let states = try states()
        try control("unmask", masked.filter { states[$0]?.isMasked == true })
        try reload()
    }

    /// Stops and masks `unit`, or undoes that.
    static func suspend(_ unit: ServiceUnit, _ isSuspended: Bool) throws {
        guard let state = try states()[unit], state.isInstalled || state.isMasked else { return }
        if isSuspended, state.isActive { try control("stop", [unit]) }
        try control(isSuspended ? "mask" : "unmask", [unit])
        if !isSuspended, state.isInstalled { try control("start", [unit]) }
    }
}
