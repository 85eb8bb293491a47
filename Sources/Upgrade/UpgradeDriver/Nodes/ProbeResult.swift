/// What a resource's agent answers on a node whose cluster stack is stopped, as OCF exit statuses. Nil stands for no
/// answer.
package struct ProbeResult: Codable, Sendable, Equatable {
    /// A difference from the node that runs the service, with its remedy.
    package struct Mismatch: Codable, Sendable, Equatable {
        package enum Kind: String, Codable, Sendable {
            case system
            /// A conversion of the data could end it.
            case data
            /// The node would use another disk.
            case disk
        }

        package var kind: Kind
        package var text: String

        package init(_ kind: Kind, _ text: String) {
            self.kind = kind
            self.text = text
        }
    }

    package static let success: Int32 = 0
    package static let notInstalled: Int32 = 5
    package static let notRunning: Int32 = 7
    /// Invalid parameters, insufficient privileges, and not configured.
    private static let misconfigured: Set<Int32?> = [2, 4, 6]
    private static let promoted: Int32 = 8

    package var monitor: Int32?
    package var validation: Int32?
    /// Whether the agent's file or the unit exists. Some agents answer "not installed" only for lack of a cluster.
    var isInstalled: Bool

    // The journal of release 0.3.0 has none of the rest.

    /// The agent's exit reason.
    package var reason: String?
    /// Whether that names a file on storage that is still on another node.
    package var lacksOnlyStorage: Bool?
    /// What would start the resource at boot, each with its remedy; nil if that was not asked.
    package var bootStarts: [String]?
    package var mismatches: [Mismatch]?
    /// The commands without whose answer those two lists may be incomplete.
    package var failedTools: [String]?
    /// Why a resource that the wrapper has not started may run all the same.
    package var doubt: String?

    package init(monitor: Int32?, validation: Int32?, isInstalled: Bool = true) {
        self.monitor = monitor
        self.validation = validation
        self.isInstalled = isInstalled
    }

    /// Whether a later probe cannot be compared with this one, although the node may run the resource.
    var isInconclusive: Bool { isInstalled && monitor != Self.notRunning }

    /// Whether the agent itself has refused the resource's settings.
    var isMisconfigured: Bool { Self.misconfigured.contains(monitor) && reason != nil }

    var isActive: Bool { monitor == Self.success || monitor == Self.promoted }

    func uncheckedParts(of resource: String) -> [String] {
        (failedTools ?? []).map { "\(resource) is not fully checked, because \($0): repair that" }
    }

    /// For a message that continues with a remedy.
    var quotedReason: String { reason.map { " (\($0))" } ?? "" }

    /// Many an agent gives an error without the cluster, so only an answer that was sound `before` can get worse.
    func regression(of resource: String, since before: ProbeResult) -> String? {
        func text(_ status: Int32?) -> String { status.map { "exits with \($0)" } ?? "gives no answer" }
        var faults = before.bootStarts?.isEmpty == true ? (bootStarts ?? []).map { "since the update, \($0)" } : []
        if !before.isActive, isActive {
            faults.append(
                "\(resource) is active outside the cluster, so Pacemaker would restart it: stop and disable it"
            )
        } else if before.monitor == Self.notRunning, monitor != Self.notRunning {
            faults.append("the probe of \(resource) \(text(monitor)) since the update\(quotedReason): repair its agent")
        }
        if before.validation == Self.success, validation != Self.success {
            faults.append(
                "the validation of \(resource) \(text(validation))\(quotedReason), and passed before the update: "
                    + "restore what it needs"
            )
        }
        if before.failedTools == nil { faults += uncheckedParts(of: resource) }
        return faults.isEmpty ? nil : faults.joined(separator: "; ")
    }
}
