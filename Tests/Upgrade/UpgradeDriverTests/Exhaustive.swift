import FoundationEssentials
import Testing

private let chosenSuites = ProcessInfo.processInfo.environment["RINGBRIDGE_SUITES"] ?? ""

extension Trait where Self == ConditionTrait {
    /// For a test that repeats a whole upgrade for each of its moments or checks, which is too slow for the quick
    /// tests. It runs whenever suites are chosen explicitly, as the full test build of CI does.
    static var exhaustive: Self {
        .disabled(if: chosenSuites.isEmpty, "it runs in CI, and with `make test SUITES=UpgradeDriver`")
    }
}

extension Sequence<Int> {
    /// The moments to try: all of them with `make test SUITES=UpgradeDriver` or `EVERY_MOMENT=1`, and otherwise every
    /// fifth. The step is a prime, so that the sample has starts and ends of steps, and victims of every number.
    var sampled: some Sequence<Int> {
        let isComplete = chosenSuites != "all" || ProcessInfo.processInfo.environment["EVERY_MOMENT"] == "1"
        let step = isComplete ? 1 : 5
        return enumerated().lazy.filter { $0.offset.isMultiple(of: step) }.map(\.element)
    }
}
