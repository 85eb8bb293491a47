import WireFormat

/// Finds the rules of the lengths in a branch of a layout: which fields each depends on, and how.
struct LengthLearner {
    let learner: LayoutLearner
    let walk: LayoutLearner.Walk
    let choices: LayoutLearner.Choices
    let base: ProbeRun

    /// The value of the other fields while one is probed, so that no product is zero.
    private static let fill: UInt64 = 2

    /// The steps, with rules in place of the lengths of one particular walk.
    mutating func rules(for steps: [LayoutStep]) -> [LayoutStep] {
        guard !base.lengths.isEmpty else { return steps }
        var rules = learnedRules()[...]
        return steps.map { $0.applying(&rules) }
    }

    /// A few values of a field that lead into this branch.
    private func values(of number: Int) -> [UInt64] {
        let all = choices.decided[number]?.all ?? choices.accepted[number] ?? [1, 2, 3, 5, 8, 13, 21]
        return Array(all.filter { $0 < 4096 }.prefix(7))
    }

    private func lengths(_ values: [Int: UInt64]) -> [Int]? {
        let run = learner.run(walk, ProbeRun(chosen: choices.factors.merging(values) { $1 }, fill: Self.fill))
        return run.lengths.count == base.lengths.count ? run.lengths : nil
    }

    private func learnedRules() -> [LengthRule] {
        var samples: [[Int: [(value: Int, length: Int)]]] = Array(repeating: [:], count: base.lengths.count)
        for number in base.variables.indices
        where !base.variables[number].isQuestion && base.variables[number].style != .padding {
            let found = values(of: number).compactMap { value in lengths([number: value]).map { (Int(value), $0) } }
            for slot in samples.indices where Set(found.map { $0.1[slot] }).count > 1 {
                samples[slot][number] = found.map { ($0.0, $0.1[slot]) }
            }
        }
        return samples.enumerated().map { slot, dependencies in
            let fields = dependencies.keys.sorted()
            switch fields.count {
            case 0:
                let length = lengths([:])?[slot] ?? base.lengths[slot]
                return length > 0 && isCut(slot) ? .upTo(length) : .constant(length)
            case 1: return rule(base.variables[fields[0]].path, dependencies[fields[0]] ?? [])
            default:
                for (first, second) in [(1, 3), (2, 5)] as [(UInt64, UInt64)] {
                    let product = lengths([fields[0]: first, fields[1]: second])?[slot]
                    precondition(
                        fields.count == 2 && product == Int(first * second),
                        unknown(fields.map { base.variables[$0].path })
                    )
                }
                return .product(base.variables[fields[0]].path, base.variables[fields[1]].path)
            }
        }
    }

    /// Whether the length drops to zero when no bytes remain.
    private func isCut(_ slot: Int) -> Bool {
        base.variables.indices.contains { base.variables[$0].isQuestion && lengths([$0: 0])?[slot] == 0 }
    }

    /// The rule that explains all samples.
    private func rule(_ field: FieldPath, _ samples: [(value: Int, length: Int)]) -> LengthRule {
        var rules: [LengthRule] = [.value(field), .rest(of: samples[0].value + samples[0].length, field)]
        if let second = samples.first(where: { $0.length != samples[0].length }), second.length > samples[0].length {
            let by = (second.value - samples[0].value) / (second.length - samples[0].length)
            if by > 0 { rules.append(.quotient(field, less: samples[0].value - by * samples[0].length, by: by)) }
        }
        rules += [4, 8, 16].map { .filler(field, multiple: $0) }
        guard let rule = rules.first(where: { rule in samples.allSatisfy { rule.length($0.value) == $0.length } })
        else {
            preconditionFailure(unknown([field]))
        }
        return rule
    }

    private func unknown(_ fields: [FieldPath]) -> String {
        "a length depends on \(fields) in a way that LengthRule does not have"
    }
}

extension LengthRule {
    /// The length for this value of the field that it depends on; nil if it depends on two fields or on none.
    fileprivate func length(_ value: Int) -> Int? {
        switch self {
        case .value: value
        case .rest(let total, _): total - value
        case .quotient(_, let less, let by): (value - less) % by == 0 ? (value - less) / by : nil
        case .filler(_, let multiple): (multiple - value % multiple) % multiple
        case .constant, .product, .upTo: nil
        }
    }

    /// The rule, specialised for this value of `field`.
    fileprivate func `where`(_ field: FieldPath, is value: Int) -> LengthRule {
        switch self {
        case .value(field), .rest(_, field), .quotient(field, _, _), .filler(field, _):
            length(value).map(LengthRule.constant) ?? self
        default: self
        }
    }
}

extension LayoutStep {
    /// Whether it reads nothing.
    var isEmpty: Bool {
        switch self {
        case .bytes(_, .constant(0), _), .list(_, _, .constant(0)), .numbers(_, _, _, .constant(0), _),
            .repeated(_, .constant(0)):
            true
        default: false
        }
    }

    /// The step, specialised for this value of `field`.
    func `where`(_ field: FieldPath, is value: Int) -> LayoutStep {
        switch self {
        case .bytes(let name, let rule, let style): .bytes(name, rule.where(field, is: value), style)
        case .list(let name, let layout, .some(let rule)): .list(name, layout, rule.where(field, is: value))
        case .numbers(let name, let type, let order, let rule, let style):
            .numbers(name, type: type, order, rule.where(field, is: value), style)
        case .repeated(let step, let rule): .repeated(step, rule.where(field, is: value))
        default: self
        }
    }

    /// The step with each of its lengths replaced by the next of `rules`.
    fileprivate func applying(_ rules: inout ArraySlice<LengthRule>) -> LayoutStep {
        switch self {
        case .repeated(.bytes(let name, _, let style), _):
            let bytes = LayoutStep.bytes(name, rules.removeFirst(), style)
            let count = rules.removeFirst()
            return count == .constant(1) ? bytes : .repeated(bytes, count)
        case .list(let name, let layout, .some): return .list(name, layout, rules.removeFirst())
        case .numbers(let name, let type, let order, _, let style):
            return .numbers(name, type: type, order, rules.removeFirst(), style)
        default: return self
        }
    }
}
