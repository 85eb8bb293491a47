import FoundationEssentials
import Testing

/// How much of the slow tests a run includes. The variable RINGBRIDGE_SAMPLE chooses it.
package enum TestSample: Sendable, Equatable {
    /// Slow tests are skipped.
    case quick
    /// Every test runs, with a part of its seeds, moments or captures. CI takes the number from the commit.
    case part(Int)
    case all

    /// A prime, so that a sample has both starts and ends of steps, and victims of every number.
    package static let parts = 11

    package static let current: TestSample = {
        let text = ProcessInfo.processInfo.environment["RINGBRIDGE_SAMPLE"] ?? ""
        guard let sample = TestSample(text) else { fatalError("RINGBRIDGE_SAMPLE=\(text): give a number, or `all`") }
        return sample
    }()

    package init?(_ text: String) {
        switch (text, UInt32(text)) {
        case ("", _): self = .quick
        case ("all", _): self = .all
        case (_, let number?): self = .part(Int(number))
        default: return nil
        }
    }

    /// Never empty unless `cases` is. Consecutive numbers cover all cases, which may be endless.
    package func choose<Case>(from cases: some Sequence<Case>) -> some Sequence<Case> {
        let step = self == .all ? 1 : max(Array(cases.prefix(Self.parts)).count, 1)
        let first = if case .part(let number) = self { number % step } else { 0 }
        return cases.enumerated().lazy.filter { $0.offset % step == first }.map(\.element)
    }
}

extension Sequence {
    /// The moments of this run, for a loop that ends itself.
    package var lazilySampled: some Sequence<Element> { TestSample.current.choose(from: self) }

    /// The seeds, moments or captures of this run. Never sample the cases that once showed a bug.
    package var sampled: [Element] { Array(lazilySampled) }
}

extension Trait where Self == ConditionTrait {
    /// For a test that needs real timers or root, or more than about a second without the optimiser.
    package static var slow: Self {
        .disabled(if: TestSample.current == .quick, "slow: set RINGBRIDGE_SAMPLE=all, or use `make test SUITES=NAME`")
    }
}
