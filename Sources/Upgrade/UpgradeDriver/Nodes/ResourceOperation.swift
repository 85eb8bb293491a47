/// An action that changes the state of a resource, from Pacemaker's history or from a transition graph.
public struct ResourceOperation: Codable, Sendable, Equatable {
    /// In the order in which a transition has them.
    package enum Task: String, Codable, Sendable, CaseIterable {
        case demote
        case migrateFrom = "migrate_from"
        case stop, start, promote
    }

    /// By the DC's clock, in seconds since 1970.
    package struct LoggedTimes: Codable, Sendable, Equatable {
        var initiated: Double?
        var confirmed: Double?

        package init(initiated: Double?, confirmed: Double?) {
            self.initiated = initiated
            self.confirmed = confirmed
        }
    }

    package var task: Task
    package var resource: String
    package var node: String
    /// The executor's call id; nil until it has finished.
    package var call: Int?
    /// By the node's clock, rounded down to whole seconds since 1970.
    package var start: Double?
    package var seconds = 0.0
    /// Nil until it has finished.
    package var hasFailed: Bool?
    /// They narrow the second of `start` down, for as long as the DC's log has them.
    package var logged: LoggedTimes?

    package init(_ task: Task, _ resource: String, on node: String) {
        self.task = task
        self.resource = resource
        self.node = node
    }

    /// What stays the same from survey to survey.
    var asInCIB: ResourceOperation {
        var operation = self
        operation.logged = nil
        return operation
    }
}
