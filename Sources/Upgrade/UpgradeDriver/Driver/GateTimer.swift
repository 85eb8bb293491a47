import UpgradeModel

/// Decides when a gate has waited long enough, to open or to fail. All times are in seconds.
struct GateTimer {
    /// The time between two actions of a transition, and for Pacemaker to report one that has timed out.
    private static let transitionGap = 15.0

    private struct FindingKey: Hashable {
        var kind: DriverFinding.Kind
        var node: String?
        var check: Check?
        var starting: String?
        var timeout: Double
    }

    let start: Double
    private let timeout: Double
    /// For how long the checks must keep passing.
    var duration = 0.0
    private(set) var passingSince: Double?
    private var placement: Set<ResourceInstance>?
    private var findingSince: [FindingKey: Double] = [:]
    /// Nil stands for an action that Pacemaker does not name, as without `record-pending`.
    private var actionSince: [PendingAction?: Double] = [:]
    private var extendedDeadline = 0.0
    private var syncSince: Double?
    private var awaitsOnlyStarts = false

    init(start: Double, timeout: Double) {
        self.start = start
        self.timeout = timeout
    }

    private var deadline: Double { max(start + timeout + duration, extendedDeadline) }

    /// A trial starts over when a resource moves or changes its role.
    mutating func notePlacement(_ instances: [ResourceInstance]?) {
        let current = instances.map(Set.init)
        if current != placement { passingSince = nil }
        placement = current
    }

    mutating func note(_ findings: [DriverFinding], at now: Double) {
        // An agent that writes a node attribute at each monitor starts a transition during every trial.
        let isHarmless = placement != nil && findings.allSatisfy { $0.isOf(problem: .pacemakerBusy) }
        if findings.isEmpty { passingSince = passingSince ?? now } else if !isHarmless { passingSince = nil }
        awaitsOnlyStarts = findings.allSatisfy { $0.starting != nil }
        let keys = findings.compactMap { finding in
            finding.timeout.map {
                FindingKey(
                    kind: finding.kind,
                    node: finding.node,
                    check: finding.check,
                    starting: finding.starting,
                    timeout: $0
                )
            }
        }
        findingSince = Dictionary(keys.map { ($0, findingSince[$0] ?? now) }, uniquingKeysWith: min)
    }

    /// Postpones the deadline while one of `actions` is within its own timeout. An action that recurs keeps its first
    /// start, so a resource that restarts forever cannot keep the gate waiting.
    mutating func noteTransition(_ actions: [PendingAction], at now: Double, catalog: () -> ResourceCatalog?) {
        let running: [PendingAction?] = actions.isEmpty ? [nil] : actions
        for action in running where actionSince[action] == nil {
            // Another action is progress, so an unnamed one that follows it is new too.
            actionSince[nil] = nil
            actionSince[action] = now
        }
        guard now + Self.transitionGap > deadline, let catalog = catalog() else { return }
        if running.contains(where: { now - actionSince[$0, default: now] < catalog.timeout(of: $0) }) {
            extendedDeadline = now + Self.transitionGap
        }
    }

    /// A resynchronisation has a limit of its own, and the ordinary timeout begins when it ends. Returns false once it
    /// has taken too long.
    mutating func noteResynchronisation(at now: Double, limit: Double) -> Bool {
        let since = syncSince ?? now
        syncSince = since
        extendedDeadline = now + timeout + duration
        return now - since < limit
    }

    /// How much longer the checks must keep passing.
    func remaining(at now: Double) -> Double { duration - max(0, now - (passingSince ?? now)) }

    /// When the gate fails if its findings stay. A start gets the limit that `plan` has printed, in any case.
    var expiry: Double {
        let own = findingSince.map { $0.value + $0.key.timeout }.min() ?? .infinity
        guard awaitsOnlyStarts, let longest = findingSince.keys.map(\.timeout).max() else { return min(own, deadline) }
        // A port that comes and goes must not keep the gate waiting for ever.
        return min(own, deadline + longest)
    }

    func endOfResynchronisation(limit: Double) -> Double? { syncSince.map { $0 + limit } }
}
