/// What a resource's agent answers on a node whose cluster stack is stopped, as OCF exit statuses. Nil stands for no
/// answer.
package struct ProbeResult: Codable, Sendable, Equatable {
    package static let success: Int32 = 0
    package static let notInstalled: Int32 = 5
    package static let notRunning: Int32 = 7
    private static let promoted: Int32 = 8

    var monitor: Int32?
    package var validation: Int32?
    /// Whether the agent's file or the unit exists. Some agents answer "not installed" only for lack of a cluster.
    var isInstalled: Bool

    package init(monitor: Int32?, validation: Int32?, isInstalled: Bool = true) {
        self.monitor = monitor
        self.validation = validation
        self.isInstalled = isInstalled
    }

    /// Whether a later probe cannot be compared with this one, although the node may run the resource.
    var isInconclusive: Bool { isInstalled && monitor != Self.notRunning }

    /// Many an agent gives an error without the cluster, so only an answer that was sound `before` can get worse.
    func regression(of resource: String, since before: ProbeResult) -> String? {
        func text(_ status: Int32?) -> String { status.map { "exits with \($0)" } ?? "gives no answer" }
        if before.monitor == Self.notRunning, monitor != Self.notRunning {
            guard monitor == Self.success || monitor == Self.promoted else {
                return
                    "the probe of \(resource) \(text(monitor)) since the update: repair its agent"
            }
            return
                "\(resource) is active outside the cluster, so Pacemaker would restart it: stop and disable it"
        }
        guard before.validation == Self.success, validation != Self.success else { return nil }
        return "the validation of \(resource) \(text(validation)), and passed before the update: restore what it needs"
    }
}
