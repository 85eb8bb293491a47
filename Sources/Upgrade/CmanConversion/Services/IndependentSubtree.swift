import Configuration

/// A resource with `__independent_subtree` and its descendants, which rgmanager recovers apart from their service
/// (`_res_op_internal` and `assign_restart_policy` in restree.c).
struct IndependentSubtree {
    /// Whether its service is recovered once the restarts are used up. Otherwise only the subtree stops.
    let isCritical: Bool
    /// Without one, a critical subtree is always restarted, and any other never.
    let limit: (restarts: Int, seconds: Int)?
    /// The `origin` of each of its resources.
    let origins: Set<Int>
    let line: Int

    /// The innermost one around each resource of `service`, by that resource's `origin`.
    static func all(in service: RgmanagerService, log: ConversionLog) -> [Int: IndependentSubtree] {
        var subtrees: [Int: IndependentSubtree] = [:]
        for subtree in service.resources.dropFirst().compactMap({ IndependentSubtree($0, log: log) }) {
            for origin in subtree.origins { subtrees[origin] = subtree }
        }
        return subtrees
    }

    private init?(_ root: ResourceTree, log: ConversionLog) {
        guard let mode = root.use.take("__independent_subtree")?.lowercased() else { return nil }
        isCritical = RgmanagerValue.number(mode) == 1 || mode == "yes"
        guard isCritical || RgmanagerValue.number(mode) == 2 || mode == "non-critical" else { return nil }
        let restarts = RgmanagerValue.number(root.use.take("__max_restarts"))
        limit = root.use.takeSeconds("__restart_expire_time", log: log).flatMap { restarts > 0 ? (restarts, $0) : nil }
        origins = Set(root.flattened.map(\.origin))
        line = root.use.line
    }
}
