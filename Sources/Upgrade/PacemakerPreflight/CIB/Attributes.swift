/// The value of an option, as far as the CIB alone decides it.
enum Setting: Sendable, Hashable {
    case unset
    case fixed(String)
    /// It is in a set with a rule, so it depends on the time, the node or the resource.
    case conditional

    var value: String? { if case .fixed(let value) = self { value } else { nil } }

    /// Nil unless it is one of Pacemaker's spellings of a boolean.
    var boolean: Bool? { value.flatMap(CIBValue.boolean) }

    /// This setting, or `fallback` if it is unset.
    func or(_ fallback: Setting) -> Setting { self == .unset ? fallback : self }
}

/// The effective name/value pairs of a resource, a node or the cluster.
struct Attributes: Sendable, Hashable {
    /// The names that the checks read. All others are dropped, which bounds the cost of inheritance and keeps passwords
    /// out of the model.
    enum Name: String, CaseIterable {
        // Cluster properties.
        case dcVersion = "dc-version"
        case clusterName = "cluster-name"
        case noQuorumPolicy = "no-quorum-policy"
        case symmetricCluster = "symmetric-cluster"
        case maintenanceMode = "maintenance-mode"
        case haveWatchdog = "have-watchdog"
        case stonithEnabled = "stonith-enabled"
        case stonithTimeout = "stonith-timeout"
        case stonithWatchdogTimeout = "stonith-watchdog-timeout"
        case priorityFencingDelay = "priority-fencing-delay"
        // Their names since Pacemaker 3.0.2.
        case fencingEnabled = "fencing-enabled"
        case fencingTimeout = "fencing-timeout"
        case fencingWatchdogTimeout = "fencing-watchdog-timeout"
        // Properties that only Pacemaker 1.1 reads.
        case noQuorumPolicy1 = "no_quorum_policy"
        case symmetricCluster1 = "symmetric_cluster"
        case stonithEnabled1 = "stonith_enabled"
        case defaultStickiness = "default-resource-stickiness"
        case defaultStickiness1 = "default_resource_stickiness"
        case isManagedDefault = "is-managed-default"
        case isManagedDefault1 = "is_managed_default"
        // Node attributes and meta attributes.
        case standby, maintenance, priority
        case targetRole = "target-role"
        case isManaged = "is-managed"
        case stickiness = "resource-stickiness"
        case cloneNodeMax = "clone-node-max"
        case globallyUnique = "globally-unique"
        case remoteNode = "remote-node"
        // Parameters.
        case delay, timeout, fstype
        case hostList = "pcmk_host_list"
        case hostMap = "pcmk_host_map"
        case hostCheck = "pcmk_host_check"
        case delayBase = "pcmk_delay_base"
        case delayMax = "pcmk_delay_max"
        case rebootTimeout = "pcmk_reboot_timeout"
    }

    private struct Entry: Sendable, Hashable {
        var setting: Setting
        var score: Int
    }

    private var entries: [String: Entry] = [:]

    subscript(name: Name) -> Setting { self[named: name.rawValue] }

    subscript(named name: String) -> Setting { entries[name]?.setting ?? .unset }

    /// Adds a pair of one set, in which the first pair with a name wins.
    mutating func insert(_ setting: Setting, named name: String, score: Int) {
        if entries[name] == nil { entries[name] = Entry(setting: setting, score: score) }
    }

    /// Adds a set that follows in the file. The higher score wins, and of equal scores the later set, as in Pacemaker
    /// 2.1.5 and 3.0.0.
    mutating func add(_ later: Attributes) {
        if entries.isEmpty { return self = later }
        entries.merge(later.entries) { $0.score > $1.score ? $0 : $1 }
    }

    /// Fills in the unset values from `outer`.
    mutating func inherit(from outer: Attributes) {
        if entries.isEmpty { return self = outer }
        entries.merge(outer.entries) { own, _ in own }
    }
}

/// Pacemaker's notations for values.
package enum CIBValue {
    /// The score `INFINITY`.
    package static let infinity = 1_000_000

    package static func boolean(_ text: String) -> Bool? {
        switch text.lowercased() {
        case "true", "on", "yes", "y", "1": true
        case "false", "off", "no", "n", "0": false
        default: nil
        }
    }

    package static func score(_ text: String) -> Int? {
        let isNegative = text.hasPrefix("-")
        let digits = text.dropFirst(isNegative || text.hasPrefix("+") ? 1 : 0)
        guard digits == "INFINITY" || (!digits.isEmpty && digits.allSatisfy(isDigit)) else { return nil }
        return min(Int(digits) ?? infinity, infinity) * (isNegative ? -1 : 1)
    }

    /// The sum of two scores, in which -INFINITY outweighs INFINITY.
    static func sum(_ left: Int, _ right: Int) -> Int {
        if min(left, right) <= -infinity { return -infinity }
        return max(left, right) >= infinity ? infinity : max(-infinity, min(left + right, infinity))
    }

    /// A duration such as `5`, `5s`, `2min` or `PT1M30S` in whole seconds, at most `infinity`; nil if `text` is none.
    package static func seconds(_ text: some StringProtocol) -> Int? {
        let text = String(text.drop(while: \.isWhitespace)).lowercased()
        if text.hasPrefix("pt") { return isoSeconds(text.dropFirst(2)) }
        let digits = text.prefix(while: isDigit)
        guard !digits.isEmpty else { return nil }
        let number = min(Int(digits) ?? .max, infinity * 1_000_000)
        // Pacemaker ignores a fraction, and all but the start of the unit.
        let unit = text.drop { isDigit($0) || $0 == "." }.drop(while: \.isWhitespace)
        if unit.hasPrefix("ms") { return min(number / 1000, infinity) }
        if unit.hasPrefix("us") { return number / 1_000_000 }
        return unitSeconds[unit.first ?? "s"].map { min(number * $0, infinity) }
    }

    private static let unitSeconds: [Character: Int] = ["s": 1, "m": 60, "h": 3600]

    private static func isoSeconds(_ text: Substring) -> Int? {
        var rest = text
        var total = 0
        repeat {
            let digits = rest.prefix(while: isDigit)
            rest = rest[digits.endIndex...]
            guard !digits.isEmpty, let factor = rest.popFirst().flatMap({ unitSeconds[$0] }) else { return nil }
            total = min(total + min(Int(digits) ?? infinity, infinity) * factor, infinity)
        } while !rest.isEmpty
        return total
    }

    private static func isDigit(_ character: Character) -> Bool { character.isASCII && character.isNumber }
}
