import CmanNode
import EngineKit

/// The timers that a site has set for kernel cman, in `<cman>` of cluster.conf or in /proc/cluster/config/cman
/// (docs/protocol/cman.md#timers).
package struct CmanTimerSettings: Sendable, Hashable {
    package enum Name: String, CaseIterable, Sendable {
        case joinWait = "joinwait_timeout"
        case newCluster = "newcluster_timeout"
        case join = "join_timeout"
        case joinConf = "joinconf_timeout"
        case hello = "hello_timer"
        case deadNode = "deadnode_timeout"
        case transition = "transition_timeout"
        case maxRetries = "max_retries"

        package var range: ClosedRange<Int> { self == .maxRetries ? 1...100 : 1...3600 }
    }

    /// In seconds, except for `maxRetries`.
    package var values: [Name: Int] = [:]

    package init() {}

    /// False if `text` is no value for that timer.
    @discardableResult
    package mutating func set(_ name: Name, to text: String) -> Bool {
        guard let value = Int(text), name.range.contains(value) else { return false }
        values[name] = value
        return true
    }

    /// With the kernel's defaults for the others.
    package var timers: CmanTimers {
        var timers = CmanTimers()
        for (name, value) in values {
            let time = Interval.seconds(Int64(value))
            switch name {
            case .joinWait: timers.joinWait = time
            case .newCluster: timers.newCluster = time
            case .join: timers.join = time
            case .joinConf: timers.joinConf = time
            case .hello: (timers.hello, timers.generationGrace) = (time, time)
            case .deadNode: timers.deadNode = time
            case .transition: timers.transition = time
            case .maxRetries: timers.maxRetries = value
            }
        }
        return timers
    }

    /// With these, each member would be declared dead between two HELLOs.
    package var isSelfDefeating: Bool { timers.deadNode <= timers.hello }

    /// The seconds for which a node may be silent, if the site has chosen more than the default.
    package var longTolerance: Int? { timers.deadNode > CmanTimers().deadNode ? values[.deadNode] : nil }

    /// The same as keys and values of `timers` in a YAML file.
    package var overrides: [(key: String, value: String)] {
        Name.allCases.flatMap { name -> [(key: String, value: String)] in
            guard let value = values[name] else { return [] }
            let keys = name == .hello ? ["hello", "generationGrace"] : ["\(name)"]
            return keys.map { ($0, name == .maxRetries ? "\(value)" : "\(value) s") }
        }
    }
}
