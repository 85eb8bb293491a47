import Laboratory
import Testing

extension Trait where Self == ConditionTrait {
    /// Skips a test, with the reason, on a machine that cannot run a laboratory.
    package static var needsLaboratory: Self {
        .enabled(if: Prerequisites.missing == nil, Comment(rawValue: Prerequisites.missing ?? ""))
    }
}
