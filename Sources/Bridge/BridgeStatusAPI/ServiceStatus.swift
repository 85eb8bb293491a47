/// Whether Pacemaker is set up to run services beside the bridge. The bridge never asks Pacemaker; `ringbridge status`
/// adds the result.
package struct ServiceStatus: Codable, Sendable, Equatable {
    package let isChecked: Bool
    /// Why the services were not checked.
    package let reason: String?
    /// The CIB that was checked.
    package let source: String?
    package let problems: [String]

    package static func notChecked(_ reason: String) -> ServiceStatus {
        ServiceStatus(isChecked: false, reason: reason, source: nil, problems: [])
    }

    package static func checked(_ source: String, problems: [String]) -> ServiceStatus {
        ServiceStatus(isChecked: true, reason: nil, source: source, problems: problems)
    }
}

/// The change to the CIB that goes with the next step.
package struct PacemakerStep: Codable, Sendable, Equatable {
    /// When to run the commands.
    package var summary: String
    package var commands: [String]

    package init(_ summary: String, commands: [String]) {
        self.summary = summary
        self.commands = commands
    }
}
