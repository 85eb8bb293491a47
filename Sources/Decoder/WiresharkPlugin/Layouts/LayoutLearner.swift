import WireFormat

/// Infers what the parts of a layout depend on, by walking it with many different values (`WireProber`).
///
/// A `visit` function is code, which decides from a field's value what follows. So each field is probed with its small
/// values, its named values and its greatest values, while the other fields are 0, 1, 2, 4 and 8 in turn. If the
/// following steps change, the layout has a choice, and each branch is explored separately. If only a length changes,
/// `LengthLearner` finds its rule.
final class LayoutLearner {
    /// Walks over a layout from its start.
    typealias Walk = (inout WireProber) throws(WireError) -> Void

    /// A layout that messages or other layouts use.
    struct Layout {
        /// The name of its type.
        var name: String
        var steps: [LayoutStep]
    }

    /// All layouts so far, by number.
    private(set) var layouts: [Layout] = []
    private var known: [Identity: LayoutID] = [:]

    /// Identifies a layout that has already been learned.
    private struct Identity: Hashable {
        var name: String
        var steps: [LayoutStep]
        var shapes: [Fingerprint]
    }

    /// The layout of the structure `initial`, which may depend on properties that are not read from the wire.
    func layout(of initial: any WireStructure) -> LayoutID {
        layout(named: String(describing: type(of: initial))) { prober throws(WireError) in
            var structure = initial
            try structure.visit(&prober)
        }
    }

    /// The layout that `walk` visits. Layouts with the same name and behaviour are merged.
    func layout(named name: String, _ walk: @escaping Walk) -> LayoutID {
        let identity = Identity(
            name: name,
            steps: written(walk, Choices()).steps,
            shapes: Self.fills.map { run(walk, ProbeRun(chosen: [:], fill: $0)).wholeShape }
        )
        if let id = known[identity] { return id }
        let steps = explore(walk, Choices(), from: 0)
        let id = layouts.firstIndex { $0.name == name && $0.steps == steps } ?? layouts.count
        if id == layouts.count { layouts.append(Layout(name: name, steps: steps)) }
        known[identity] = id
        return id
    }

    /// The values that select a branch of a layout.
    struct Choices {
        /// For each deciding field, the chosen value and all values that lead to the same branch.
        var decided: [Int: (value: UInt64, all: [UInt64])] = [:]
        /// The accepted values of fields that the layout validates.
        var accepted: [Int: [UInt64]] = [:]
        /// The layout's checks, each with the number of steps before it.
        var checks: [(place: Int, step: LayoutStep)] = []

        /// Values for a walk.
        var values: [Int: UInt64] { accepted.compactMapValues(\.first).merging(decided.mapValues(\.value)) { $1 } }
        /// Like `values`, but chosen so that products of them are not zero, if possible.
        var factors: [Int: UInt64] {
            accepted.merging(decided.mapValues(\.all)) { $1 }.compactMapValues { all in
                all.first { $0 > 1 } ?? all.first
            }
        }
    }

    /// The values of the other fields while one field is probed.
    private static let fills: [UInt64] = [0, 1, 2, 4, 8]
    /// The values for a first, quick probe, which rules out most fields.
    private static let firstFills: [UInt64] = [0, 1]

    func run(_ walk: @escaping Walk, _ run: ProbeRun) -> ProbeRun {
        var prober = WireProber(run)
        do throws(WireError) { try walk(&prober) } catch { run.error = error }
        return run
    }

    private func written(_ walk: @escaping Walk, _ choices: Choices, _ byteOrder: ByteOrder = .little) -> ProbeRun {
        run(walk, ProbeRun(chosen: choices.values, isWritten: true, byteOrder: byteOrder) { self.layout(of: $0) })
    }

    // MARK: Branches

    private func explore(_ walk: @escaping Walk, _ before: Choices, from first: Int) -> [LayoutStep] {
        var choices = before
        accept(walk, &choices)
        let base = written(walk, choices)
        var number = first
        while number < base.variables.count {
            defer { number += 1 }
            let variable = base.variables[number]
            guard variable.style != .padding, choices.decided[number] == nil else { continue }
            guard let classes = classes(of: number, variable, walk, choices) else { continue }
            let taken = classes.filter { !$0.isRefused }
            if let refused = classes.first(where: \.isRefused) {
                let values = taken.flatMap(\.values).sorted()
                choices.accepted[number] = values
                // A structure with its own layout has the check in that layout.
                if !refused.isInside, variable.path.count == 1 {
                    let accepted = refused.limit.map(AcceptedValues.atMost) ?? .oneOf(values)
                    choices.checks.append((refused.stepCount, .check(variable.path, accepted)))
                }
            }
            if taken.count > 1 { return branch(walk, choices, number, variable, taken) }
        }
        return finish(walk, choices, base)
    }

    private func branch(
        _ walk: @escaping Walk,
        _ choices: Choices,
        _ number: Int,
        _ variable: ProbeRun.Variable,
        _ classes: [ValueClass]
    ) -> [LayoutStep] {
        var branches: [LayoutCase] = classes.map { found in
            var inner = choices
            inner.decided[number] = (found.values[0], found.values)
            return LayoutCase(values: found.values, steps: explore(walk, inner, from: number + 1))
        }
        // A value of 0 often just omits steps that would have no bytes anyway.
        for index in branches.indices.reversed() where branches[index].values.count == 1 {
            let value = Int(clamping: branches[index].values[0])
            let steps = branches[index].steps.filter { !$0.isEmpty }
            let same = branches.indices.first { other in
                other != index
                    && branches[other].steps.map { $0.where(variable.path, is: value) }.filter { !$0.isEmpty } == steps
            }
            guard let same else { continue }
            branches[same].values += branches[index].values
            branches.remove(at: index)
        }
        guard branches.count > 1 else { return branches[0].steps }
        // The branch with the most values is the default, and the others are exceptions.
        let rule = branches.indices.max {
            (branches[$0].values.count, branches[$0].values[0]) < (branches[$1].values.count, branches[$1].values[0])
        }
        let otherwise = branches.remove(at: rule ?? 0).steps
        let all = branches.map(\.steps) + [otherwise]
        let start = all.dropFirst().reduce(all[0].count) { min($0, zip(all[0], $1).prefix { $0 == $1 }.count) }
        let shortest = all.map(\.count).min() ?? 0
        let end = all.dropFirst().reduce(shortest - start) { count, steps in
            min(count, zip(all[0].reversed(), steps.reversed()).prefix { $0 == $1 }.count)
        }
        func middle(_ steps: [LayoutStep]) -> [LayoutStep] { Array(steps[start..<steps.count - end]) }
        let decision: LayoutStep =
            if variable.isQuestion {
                .whereMore(middle(otherwise), otherwise: middle(branches[0].steps))
            } else {
                .choice(
                    variable.path,
                    branches.sorted { $0.values[0] < $1.values[0] }.map {
                        LayoutCase(values: $0.values.sorted(), steps: middle($0.steps))
                    },
                    otherwise: middle(otherwise)
                )
            }
        return all[0].prefix(start) + [decision] + all[0].suffix(end)
    }

    /// The steps of a branch in which nothing is left to decide.
    private func finish(_ walk: @escaping Walk, _ choices: Choices, _ base: ProbeRun) -> [LayoutStep] {
        let opposite = written(walk, choices, .big)
        var steps = zip(base.steps, opposite.steps).map { $0.inOrder(of: $1) }
        var lengths = LengthLearner(learner: self, walk: walk, choices: choices, base: base)
        steps = lengths.rules(for: steps)
        for check in choices.checks.sorted(by: { $0.place > $1.place }) {
            steps.insert(check.step, at: min(check.place, steps.count))
        }
        return steps
    }

    // MARK: Values

    /// Values of a field that lead to the same steps.
    private struct ValueClass {
        var values: [UInt64]
        /// The outcome of each walk; 0 if another field's value made it fail, which says nothing about this field.
        var signature: [UInt64]
        var isRefused = false
        /// Whether a structure with its own layout rejects the value, and so has the check.
        var isInside = false
        var limit: Int?
        var stepCount = 0

        func leads(where other: ValueClass) -> Bool {
            isRefused == other.isRefused
                && zip(signature, other.signature).allSatisfy { $0 == $1 || $0 == 0 || $1 == 0 }
        }

        mutating func join(_ other: ValueClass) {
            values += other.values
            signature = zip(signature, other.signature).map { $0 == 0 ? $1 : $0 }
        }
    }

    /// Finds acceptable values if the layout rejects the default ones.
    private func accept(_ walk: @escaping Walk, _ choices: inout Choices) {
        for _ in 0..<32 {
            let base = written(walk, choices)
            guard
                let number = base.variables.indices.first(where: { base.refuses($0) && !base.variables[$0].isQuestion }
                ),
                choices.accepted[number] == nil
            else { return }
            // This range includes the sizes of messages.
            var chosen = choices.values
            let values = (0...min(base.variables[number].greatest, 4096)).filter { value in
                chosen[number] = value
                return !self.run(walk, ProbeRun(chosen: chosen)).refuses(number)
            }
            guard !values.isEmpty else { return }
            choices.accepted[number] = values
        }
    }

    /// The values of a field, grouped by the steps that follow; nil if all lead to the same steps.
    private func classes(of number: Int, _ variable: ProbeRun.Variable, _ walk: @escaping Walk, _ choices: Choices)
        -> [ValueClass]?
    {
        if variable.isQuestion { return classes(of: number, variable, [0, 1], Self.fills, walk, choices) }
        let greatest = variable.greatest
        let accepted = (choices.accepted[number] ?? []).prefix(8)
        // Fields of nested structures rarely decide, so they get fewer probes.
        let some = Set(0...(variable.path.count > 1 ? 3 : 32)).union(variable.style.namedValues).union([
            variable.value, greatest,
        ]).union(
            accepted
        )
        guard classes(of: number, variable, some.sorted(), Self.firstFills, walk, choices) != nil else { return nil }
        let all = some.union(0...min(greatest, 300)).union(choices.accepted[number] ?? [])
        return classes(of: number, variable, all.sorted(), Self.fills, walk, choices)
    }

    private func classes(
        of number: Int,
        _ variable: ProbeRun.Variable,
        _ values: [UInt64],
        _ fills: [UInt64],
        _ walk: @escaping Walk,
        _ choices: Choices
    ) -> [ValueClass]? {
        var classes: [ValueClass] = []
        for value in values {
            let found = classify(value, of: number, variable, fills, walk, choices)
            if let index = classes.firstIndex(where: { $0.leads(where: found) }) {
                classes[index].join(found)
            } else {
                classes.append(found)
            }
        }
        return classes.count > 1 ? classes : nil
    }

    private func classify(
        _ value: UInt64,
        of number: Int,
        _ variable: ProbeRun.Variable,
        _ fills: [UInt64],
        _ walk: @escaping Walk,
        _ choices: Choices
    ) -> ValueClass {
        var found = ValueClass(values: [value], signature: [])
        var values = choices.values
        values[number] = value
        for fill in fills {
            var run = self.run(walk, ProbeRun(chosen: values, fill: fill))
            if run.refuses(number), run.count > number + 1,
                let other = retriedWalk(number, values, fill, variable, walk, choices)
            {
                run = other
            }
            if run.refuses(number), let error = run.error {
                found.isRefused = true
                found.signature = []
                found.isInside = run.isRefusedInside
                found.stepCount = run.stepCount
                if case .outOfBounds(_, let limit) = error.reason { found.limit = limit }
                return found
            }
            found.signature.append(run.error == nil ? run.shape.value : 0)
        }
        return found
    }

    /// Retries a rejected walk with the named values of later fields, in case only the combination was invalid.
    private func retriedWalk(
        _ number: Int,
        _ values: [Int: UInt64],
        _ fill: UInt64,
        _ variable: ProbeRun.Variable,
        _ walk: @escaping Walk,
        _ choices: Choices
    ) -> ProbeRun? {
        let written = run(walk, ProbeRun(chosen: values, fill: fill, isWritten: true))
        for other in written.variables.indices.dropFirst(number + 1)
        where !written.variables[other].style.namedValues.isEmpty {
            for value in written.variables[other].style.namedValues {
                var values = values
                values[other] = value
                let run = self.run(walk, ProbeRun(chosen: values, fill: fill))
                if run.error == nil { return run }
            }
        }
        return nil
    }
}

extension ProbeRun.Variable {
    fileprivate var greatest: UInt64 { width == 8 ? .max : 1 << UInt64(8 * width) - 1 }
}

extension LayoutStep {
    /// The step with its byte order, inferred by comparing it with the step for a big-endian sender.
    fileprivate func inOrder(of opposite: LayoutStep) -> LayoutStep {
        switch (self, opposite) {
        case (.number(let name, let type, .little, let style), .number(_, _, .big, _)):
            .number(name, type: type, .sender, style)
        case (.numbers(let name, let type, .little, let count, let style), .numbers(_, _, .big, _, _)):
            .numbers(name, type: type, .sender, count, style)
        default: self
        }
    }
}
