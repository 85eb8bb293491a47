import UpgradeModel

/// Decides when a gate has waited long enough, to open or to fail. All times are in seconds.
struct GateTimer {
    /// The time between two actions of a transition, and for Pacemaker to report one that has timed out.
    private static let transitionGap = 15.0

    private struct ObstacleKey: Hashable {
        var kind: Obstacle.Kind
        var node: String?
        var check: Check?
        var timeout: Double
    }

    let start: Double
    private let timeout: Double
    /// For how long the checks must keep passing.
    var duration = 0.0
    private var passingSince: Double?
    private var obstacleSince: [ObstacleKey: Double] = [:]
    /// Nil stands for an action that Pacemaker does not name, as without `record-pending`.
    private var actionSince: [PendingAction?: Double] = [:]
    private var extendedDeadline = 0.0

    init(start: Double, timeout: Double) {
        self.start = start
        self.timeout = timeout
    }

    private var deadline: Double { max(start + timeout + duration, extendedDeadline) }

    mutating func note(_ obstacles: [Obstacle], at now: Double) {
        passingSince = obstacles.isEmpty ? passingSince ?? now : nil
        let keys = obstacles.compactMap { obstacle in
            obstacle.timeout.map {
                ObstacleKey(kind: obstacle.kind, node: obstacle.node, check: obstacle.check, timeout: $0)
            }
        }
        obstacleSince = Dictionary(keys.map { ($0, obstacleSince[$0] ?? now) }, uniquingKeysWith: min)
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

    /// How much longer the checks must keep passing.
    func remaining(at now: Double) -> Double { duration - max(0, now - (passingSince ?? now)) }

    func hasExpired(at now: Double) -> Bool {
        passingSince == nil && now >= deadline || obstacleSince.contains { now - $0.value >= $0.key.timeout }
    }
}
