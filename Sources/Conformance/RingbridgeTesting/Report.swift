/// The result of a check.
public struct Report: Sendable, CustomStringConvertible {
    /// Only `good` should let a test pass.
    public enum Verdict: Sendable {
        /// The capture shows that all is well.
        case good
        /// The capture shows a fault.
        case bad
        /// The capture shows too little for either answer.
        case notChecked
    }

    /// The answer.
    public let verdict: Verdict
    /// Why the verdict is not `good`, in sentences; empty if it is.
    public let failures: [String]
    /// What the corresponding command prints, which includes what could not be compared.
    public let description: String
}
