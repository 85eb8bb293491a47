import CmanNode
import EngineKit
import TotemNode
import TotemWire
import YAMLReading

/// Timers that a YAML file changes, by the names of the protocols' own settings.
package enum TimerOverrides {
    /// Applies `timers` of a legacy member (docs/protocol/cman.md#timers).
    package static func apply(_ section: YAMLSection?, to timers: inout CmanTimers) throws(ConfigurationError) {
        guard let section else { return }
        try section.allowOnly([
            "joinWait", "newCluster", "join", "joinConf", "hello", "deadNode", "transition", "retransmit",
            "duplicateJoin",
            "generationGrace",
            "maxRetries",
        ])
        timers.joinWait = try section.interval("joinWait") ?? timers.joinWait
        timers.newCluster = try section.interval("newCluster") ?? timers.newCluster
        timers.join = try section.interval("join") ?? timers.join
        timers.joinConf = try section.interval("joinConf") ?? timers.joinConf
        timers.hello = try section.interval("hello") ?? timers.hello
        timers.deadNode = try section.interval("deadNode") ?? timers.deadNode
        timers.transition = try section.interval("transition") ?? timers.transition
        timers.retransmit = try section.interval("retransmit") ?? timers.retransmit
        timers.duplicateJoin = try section.interval("duplicateJoin") ?? timers.duplicateJoin
        timers.generationGrace = try section.interval("generationGrace") ?? timers.generationGrace
        timers.maxRetries = try section.number("maxRetries", 1...100) ?? timers.maxRetries
        // cman's own settings are in seconds. Copied here as milliseconds, they would have every member declared dead
        // at once.
        guard timers.deadNode > timers.hello else {
            let key = try section.text("deadNode") == nil ? "hello" : "deadNode"
            throw ConfigurationError(
                section.place(of: key),
                """
                deadNode (\(timers.deadNode)) is not longer than hello (\(timers.hello)), \
                so every member would be declared dead
                """,
                remedy:
                    "write the unit: cman's deadnode_timeout of 21 is `deadNode: 21 s`; a number alone is milliseconds"
            )
        }
    }

    /// The timers of a Totem processor of `generation` among `nodes`; a changed token changes what is derived from it.
    static func timers(_ section: YAMLSection?, of generation: TotemGeneration, nodes: Int) throws(ConfigurationError)
        -> TotemTimers
    {
        // A token timeout that is given here is used as it is, without a coefficient for the number of nodes.
        let token = try section?.interval("token") ?? TotemTimers(generation, nodes: nodes).token
        var timers = CorosyncConfReader.timers(generation, token: token)
        guard let section else { return timers }
        try section.allowOnly(["token", "consensus", "join", "merge", "hold", "tokenRetransmit"])
        timers.consensus = try section.interval("consensus") ?? timers.consensus
        timers.join = try section.interval("join") ?? timers.join
        timers.merge = try section.interval("merge") ?? timers.merge
        if let retransmit = try section.interval("tokenRetransmit") {
            timers.tokenRetransmit = retransmit
            if generation > .totem2005 { timers.hold = TotemTimers.hold(for: retransmit) }
        }
        timers.hold = try section.interval("hold") ?? timers.hold
        return timers
    }
}
