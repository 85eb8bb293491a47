/// One requirement of a gate, with all that the driver, `--help` and the manual know about it.
///
/// Checks with one name are equal, because JSON and `--accept` know only the name.
package final class Check: Sendable {
    /// When a gate evaluates a check.
    enum Phase {
        /// On every survey.
        case always
        /// Once the checks before it have passed. Until then its answer would mislead.
        case dependent
        /// Last, because it sends requests of its own, which may take long.
        case probe
    }

    /// Only an empty list is a pass. A missing answer is thrown, or is a finding like any other.
    typealias Evaluation = @Sendable (GateEvaluation) throws -> [DriverFinding]

    package static let all = Array([ofCluster, ofNodes, ofServices, ofSides, ofHandovers].joined()).sorted {
        $0.name < $1.name
    }
    /// The checks that the administrator may waive.
    package static let acceptable = all.filter { $0.risk != nil }

    package let name: String
    /// Completes "waiting until".
    package let requirement: String
    /// An instruction. Each finding has a more exact one.
    package let remedy: String
    /// What a waiver can cost; nil if there is no waiver.
    package let risk: String?
    let phase: Phase
    /// The other checks that its requests answer. A waiver of this check does not cover their findings.
    let parts: [Check]
    let evaluate: Evaluation

    /// Without an evaluation, only variants of it belong in a gate.
    init(
        _ name: String,
        requires requirement: String,
        remedy: String,
        risk: String? = nil,
        phase: Phase = .always,
        parts: [Check] = [],
        evaluate: Evaluation? = nil
    ) {
        self.name = name
        self.requirement = requirement
        self.remedy = remedy
        self.risk = risk
        self.phase = phase
        self.parts = parts
        self.evaluate = evaluate ?? { [$0.misplacedCheck] }
    }

    package convenience init(from decoder: any Decoder) throws {
        let name = try String(from: decoder)
        guard let known = Check.named(name) else {
            throw DecodingError.dataCorrupted(
                .init(codingPath: decoder.codingPath, debugDescription: "there is no check \(name)")
            )
        }
        self.init(known, parts: known.parts, evaluate: known.evaluate)
    }

    package convenience init?(codingKey: some CodingKey) {
        guard let known = Check.named(codingKey.stringValue) else { return nil }
        self.init(known, parts: known.parts, evaluate: known.evaluate)
    }

    private convenience init(_ base: Check, phase: Phase? = nil, parts: [Check], evaluate: @escaping Evaluation) {
        self.init(
            base.name,
            requires: base.requirement,
            remedy: base.remedy,
            risk: base.risk,
            phase: phase ?? base.phase,
            parts: parts,
            evaluate: evaluate
        )
    }

    package static func named(_ name: some StringProtocol) -> Check? { all.first { $0.name == name } }

    /// The same requirement where other evidence must show it, such as on a node with cman.
    func variant(phase: Phase? = nil, parts: [Check] = [], evaluate: @escaping Evaluation) -> Check {
        Check(self, phase: phase, parts: parts, evaluate: evaluate)
    }
}

extension Check: Hashable, Codable, CodingKeyRepresentable, CustomStringConvertible {
    package var codingKey: any CodingKey { name.codingKey }
    package var description: String { name }

    package static func == (left: Check, right: Check) -> Bool { left.name == right.name }
    package func hash(into hasher: inout Hasher) { hasher.combine(name) }
    package func encode(to encoder: any Encoder) throws { try name.encode(to: encoder) }
}
