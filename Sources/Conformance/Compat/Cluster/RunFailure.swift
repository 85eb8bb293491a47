/// Why a run of a cell has not passed.
struct RunFailure: Error, Sendable, Equatable {
    enum Kind: String, Sendable {
        /// The daemons have misbehaved.
        case failed
        /// A build refuses the configuration, or lacks what the case needs.
        case unsupported
        /// The run says nothing about the builds.
        case laboratory = "laboratory failure"
    }

    var kind: Kind
    var reason: String
    /// The name of the build that has refused the configuration.
    var refuser: String?
    /// Whether the daemons have passed, and only their packets contradict the decoder's layouts.
    var isOfLayout = false

    init(_ kind: Kind, _ reason: String, refuser: String? = nil) {
        self.kind = kind
        self.reason = reason
        self.refuser = refuser
    }
}

/// A request that `ringbridge compat` cannot carry out. The text gives the cause and the remedy.
package struct CompatError: Error, CustomStringConvertible {
    package let description: String

    init(_ description: String) { self.description = description }
}
