import FoundationEssentials
import Testing

extension Trait where Self == ConditionTrait {
    /// For a test that repeats a whole upgrade for each of its moments or checks, which is too slow for the quick
    /// tests. It runs whenever suites are chosen explicitly, as the full test build of CI does.
    static var exhaustive: Self {
        let suites = ProcessInfo.processInfo.environment["RINGBRIDGE_SUITES"] ?? ""
        return .disabled(if: suites.isEmpty, "it runs in CI, and with `make test SUITES=UpgradeDriver`")
    }
}
