/// A `<service>` or `<vm>` with its policies.
struct RgmanagerService {
    enum Recovery: String {
        case restart, relocate, disable
        case restartThenDisable = "restart-disable"
    }

    struct Dependency {
        /// The qualified name of the service that must run first.
        var service: String
        /// Whether the dependent service keeps running when that one stops.
        var isSoft: Bool
    }

    var tree: ResourceTree
    /// `tree` and its descendants, in start order.
    var resources: [ResourceTree]
    /// The name that clustat prints, such as `service:db`.
    var qualifiedName: String
    var domain: FailoverDomain?
    var startsAutomatically: Bool
    var isExclusive: Bool
    var recovery: Recovery
    /// Nil if restarts are not limited.
    var maximumRestarts: Int?
    /// The seconds after which a restart no longer counts.
    var restartExpiry: Int?
    var dependency: Dependency?
    var storage: Set<SharedStorage>

    var line: Int { tree.definition.line }

    func mayRun(on node: String) -> Bool { domain.map { !$0.isRestricted || $0.priorities[node] != nil } ?? true }
}
