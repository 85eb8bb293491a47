/// The value of an option, as far as the CIB alone decides it.
package enum Setting: Sendable, Hashable {
    case unset
    case fixed(String)
    /// It is in a set with a rule, so it depends on the time, the node or the resource.
    case conditional

    package var value: String? { if case .fixed(let value) = self { value } else { nil } }

    /// Nil unless it is one of Pacemaker's spellings of a boolean.
    package var boolean: Bool? { value.flatMap(CIBValue.boolean) }

    /// This setting, or `fallback` if it is unset.
    package func or(_ fallback: Setting) -> Setting { self == .unset ? fallback : self }
}

/// The effective name/value pairs of a resource, a node or the cluster.
package struct Attributes: Sendable, Hashable {
    /// The names that are kept with every `CIBSelection`.
    package enum Name: String, CaseIterable {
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

    /// Every value that could apply, whatever the rules and the scores of the sets.
    package struct Candidates: Sendable, Hashable {
        /// Far more than the nodes and times for which a real CIB has rules.
        static let limit = 256

        package var values: Set<String> = []
        /// Whether a set without a rule has a value, so that none is inherited.
        package var isAlwaysSet = false

        fileprivate func union(_ other: Candidates) -> Candidates {
            Candidates(values: values.union(other.values), isAlwaysSet: isAlwaysSet || other.isAlwaysSet)
        }
    }

    private struct Entry: Sendable, Hashable {
        var setting: Setting
        var score: Int
    }

    private var entries: [String: Entry] = [:]
    /// By name, for `CIBSelection.namesWithCandidates`.
    package private(set) var candidates: [String: Candidates] = [:]

    package subscript(name: Name) -> Setting { self[named: name.rawValue] }

    package subscript(named name: String) -> Setting { entries[name]?.setting ?? .unset }

    /// Adds a pair of one set, in which the first pair with a name wins.
    mutating func insert(_ setting: Setting, named name: String, score: Int) {
        if entries[name] == nil { entries[name] = Entry(setting: setting, score: score) }
    }

    mutating func addCandidate(_ value: String, named name: String, isCertain: Bool) {
        candidates[name, default: Candidates()].values.insert(value)
        if isCertain { candidates[name]?.isAlwaysSet = true }
    }

    private var isEmpty: Bool { entries.isEmpty && candidates.isEmpty }

    /// A name with more candidates than their limit.
    var crowdedName: String? { candidates.filter { $0.value.values.count > Candidates.limit }.keys.min() }

    /// Adds a set that follows in the file. The higher score wins, and of equal scores the later set, as in Pacemaker
    /// 2.1.5 and 3.0.0.
    mutating func add(_ later: Attributes) {
        if isEmpty { return self = later }
        entries.merge(later.entries) { $0.score > $1.score ? $0 : $1 }
        candidates.merge(later.candidates) { $0.union($1) }
    }

    /// Fills in the unset values from `outer`.
    mutating func inherit(from outer: Attributes) {
        if isEmpty { return self = outer }
        entries.merge(outer.entries) { own, _ in own }
        candidates.merge(outer.candidates) { own, outer in own.isAlwaysSet ? own : own.union(outer) }
    }
}
