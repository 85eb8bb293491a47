import CmanNode
import Configuration
import EngineKit
import LinuxRuntime
import Reporting
import TotemNode
import YAMLReading

/// The section `fencing` of bridge.yaml (docs/upgrade/bridge-fencing.md).
package struct FencingSettings: Sendable, Hashable {
    package enum Method: Sendable, Hashable {
        case manual
        case agents(directory: String)
        case hook(String)
    }

    package var method = Method.manual
    /// The time limit for one call of an agent or the hook.
    package var timeout = Interval.seconds(120)
    var delay: Interval?
    /// Nil if the file has no such section.
    var place: ConfigurationPlace?

    static let limitOfManual = "the bridge does not fence the last legacy node or the only upgraded one"

    init() {}

    /// Reads `section`, whose paths are relative to `directory`.
    init(_ section: YAMLSection, directory: String) throws(ConfigurationError) {
        let common: Set = ["method", "timeout", "delay"]
        switch try section.requiredText("method") {
        case "manual":
            try section.allowOnly(common)
        case "agents":
            try section.allowOnly(common.union(["agentDirectory"]))
            let path = try section.text("agentDirectory") ?? "/usr/sbin"
            method = .agents(directory: FilePaths.resolve(path, from: directory))
        case "hook":
            try section.allowOnly(common.union(["hook"]))
            method = .hook(FilePaths.resolve(try section.requiredText("hook"), from: directory))
        case let other:
            throw ConfigurationError(
                section.place(of: "method"),
                "fencing.method: \(other) is unknown",
                remedy: "write agents, hook or manual"
            )
        }
        place = section.place(of: "method")
        delay = try section.interval("delay")
        timeout = try section.interval("timeout") ?? timeout
        guard timeout >= .seconds(1) else {
            throw ConfigurationError(
                section.place(of: "timeout"),
                "fencing.timeout is \(timeout.milliseconds) ms, which is too short for a fence device",
                remedy: "write the unit, as in 120 s"
            )
        }
    }
}

extension BridgeSettings {
    /// Going without fencing must be the administrator's own choice.
    package var missingFencing: Finding? {
        guard fencing.place == nil else { return nil }
        return Finding(
            .critical,
            about: "bridge fencing",
            at: place,
            "there is no section fencing, so \(FencingSettings.limitOfManual)",
            remedy: "add `fencing: { method: agents }`, or choose the method manual; see "
                + Documentation.path("docs/upgrade/bridge-fencing.md")
        )
    }

    /// How long the conditions for fencing must hold. When a cut heals, the bridge may hear a majority first, so a
    /// healthy node needs the time to send a HELLO or to merge its ring, even if a packet is lost.
    package var fencingDelay: Interval {
        let ring = corosyncConf.timers
        return max(fencingDelayAfterRing, (ring.token + ring.consensus) * 2)
    }

    /// The same for a node that corosync has already given up on.
    package var fencingDelayAfterRing: Interval { max(fencing.delay ?? .zero, legacyTimers.hello * 3) }
}
