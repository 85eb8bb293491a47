import Captures
import Dissection
import RequirementChecks

/// Runs all checks of a fixture.
public struct FixtureVerifier: Sendable {
    /// The protocol requirements; nil if the library has none.
    public var requirements: RequirementCatalogue?
    /// Replays a fixture's captured daemons against the engines. Only the tests provide it.
    public var replay: (@Sendable (Fixture) throws -> CheckOutcome)?

    public init(requirements: RequirementCatalogue? = nil) {
        self.requirements = requirements
    }

    /// Checks `fixture`. Anything that prevents a check, such as a missing file, makes it fail.
    public func verify(_ fixture: Fixture) -> FixtureResult {
        let clock = ContinuousClock()
        let start = clock.now
        var result = FixtureResult(fixture: fixture.name, checks: [])
        result.isEvidence = fixture.settings.provenance.kind == .recorded
        do {
            try check(fixture, into: &result)
        } catch {
            result.checks.append(CheckResult("files", .failed("\(error)")))
        }
        let duration = (clock.now - start).components
        result.seconds = Double(duration.seconds) + Double(duration.attoseconds) / 1e18
        return result
    }

    private func check(_ fixture: Fixture, into result: inout FixtureResult) throws {
        let expected = try fixture.expectations()
        var bytes = ByteChecks()
        var summary = SummaryCheck(try fixture.summary())
        var timeline = CaptureTimeline(nodes: fixture.settings.nodes)
        let invariants = RequirementJudge()
        let crossing = BridgeCheck()
        var evidence = EvidenceCollector(requirements?.requirements ?? [])
        try CaptureReading.forEachPacket(of: fixture) { packet in
            bytes.record(packet)
            summary.record(packet)
            timeline.record(packet)
            invariants.record(packet)
            crossing.record(packet)
            evidence.record(packet)
        }
        func add(_ check: String, _ outcome: CheckOutcome) {
            if let reason = fixture.settings.skips[check] {
                result.checks.append(CheckResult(check, .skipped(reason)))
            } else {
                result.checks.append(CheckResult(check, outcome))
            }
        }
        let membership = MembershipChecks(timeline: timeline)
        add("dialect", dialect(of: timeline, fixture))
        add("problems", problems(of: timeline, expected))
        add("bytes", bytes.accounting)
        add("roundtrip", bytes.roundTrip)
        let crossed = crossing.finish(expecting: expected.behaviour.crossings)
        // Constructed packets illustrate layouts, and belong to no run of a protocol.
        if fixture.settings.provenance.kind == .recorded {
            let report = invariants.finish()
            let violated = Set(report.violations.map(\.requirement.description))
            let skips = fixture.settings.skips.merging(crossing.departures.filter { violated.contains($0.key) }) {
                own,
                _ in own
            }
            let broken = RequirementID.all.map(\.description).filter { skips[$0] != nil }
            if let outcome = report.outcome(skipping: Set(broken)) { add("invariants", outcome) }
            result.checks += broken.map { CheckResult($0, .skipped(skips[$0] ?? "")) }
        }
        if let crossed { add("crossing", crossed) }
        if !fixture.isOtherRecording {
            add("summary", summary.outcome)
            add("counts", CountCheck(timeline: timeline).outcome(expected))
        }
        let isIndependent = !expected.isDraft && expected.source != "decoder"
        if !expected.behaviour.isEmpty {
            add("behaviour", BehaviourCheck(timeline: timeline).outcome(expected.behaviour))
        }
        if let stored = fixture.stored {
            let wire = try WireCheck(stored: stored, new: fixture)
            add("wire", wire.outcome(requiresMessages: expected.behaviour.isEmpty))
            if let omissions = wire.omissions { add("messages", .skipped(omissions)) }
            // A changed message is the likelier cause, so it comes first.
            for check in try scenario(of: stored, in: timeline, nodes: fixture.settings.nodes) {
                add(check.check, check.outcome)
            }
        } else if isIndependent {
            add("views", membership.views(expected.views))
            add("formations", membership.formations(expected.formations, incompleteLogs: expected.incompleteLogs))
            add("departures", DepartureCheck(timeline: timeline).outcome(expected.departures))
            add("deliveries", DeliveryCheck(timeline: timeline, views: expected.views).outcome(expected.receptions))
        } else if expected.behaviour.isEmpty || !expected.views.isEmpty {
            add("views", .skipped("expected.yaml is a draft: its values come from the decoder itself"))
        }
        if let reason = vacuity(of: result.checks) {
            result.checks.append(CheckResult("expectations", .failed(reason)))
        }
        if let replay { add("replay", try replay(fixture)) }
        evidence.add(result.checks)
        if fixture.isOtherRecording {
            if fixture.stored?.settings.requirements.isEmpty == false {
                add("requirements", .skipped("the fixture's list describes the stored capture"))
            }
        } else if let requirements {
            result.requirements = evidence.exercised(
                of: requirements.requirements,
                named: fixture.settings.requirements
            )
            add("requirements", check(fixture.settings.requirements, exercised: Set(result.requirements), requirements))
        } else {
            add("requirements", .skipped("the library has no docs/protocol/requirements.md"))
        }
    }

    /// Whether the scenario of the fixture `stored` took place in the recording `new`.
    private func scenario(of stored: Fixture, in new: CaptureTimeline, nodes: [FixtureNode]) throws -> [CheckResult] {
        guard stored.settings.provenance.kind == .recorded else {
            return [CheckResult("memberships", .skipped("the stored packets were constructed, and are no scenario"))]
        }
        var baseline = CaptureTimeline(nodes: nodes)
        try CaptureReading.forEachPacket(of: stored) { baseline.record($0) }
        let expected = try stored.expectations()
        let scenario = ScenarioCheck(stored: baseline, new: new, expected: expected)
        var checks = [CheckResult("memberships", scenario.memberships)]
        if !expected.departures.isEmpty {
            let (outcome, unseen) = scenario.departures
            checks.append(CheckResult("departures", outcome))
            if case .passed = outcome, !unseen.isEmpty {
                let nodes = unseen.map { "node \($0.node) at \(yamlSeconds($0.at)) s" }.joined(separator: ", ")
                checks.append(CheckResult("departures", .skipped("the stored capture does not show that of \(nodes)")))
            }
        }
        checks.append(CheckResult("synchronisation", scenario.synchronisation))
        if !expected.receptions.isEmpty {
            checks.append(CheckResult("deliveries", .skipped("a capture does not show what the clients received")))
        }
        return checks
    }

    /// Why the fixture would pass whatever its daemons did; nil if it does check something.
    private func vacuity(of checks: [CheckResult]) -> String? {
        let ofDecoder: Set<String> = ["dialect", "problems", "bytes", "roundtrip", "invariants"]
        let isChecked = checks.contains { check in
            if case .skipped = check.outcome { false } else { !ofDecoder.contains(check.check) }
        }
        return isChecked
            ? nil : "it checks nothing; add expectations to expected.yaml, or remove `skips` from fixture.yaml"
    }

    private func dialect(of timeline: CaptureTimeline, _ fixture: Fixture) -> CheckOutcome {
        let wanted = fixture.settings.dialect
        guard timeline.dialects[wanted] != nil else {
            if timeline.encrypted > 0 { return .failed("no key decrypts its \(timeline.encrypted) encrypted packets") }
            if timeline.dialects.isEmpty { return .failed("no packet is \(wanted), or of any other known dialect") }
            return .failed(
                "no packet is \(wanted); the packets are \(timeline.dialects.keys.sorted().joined(separator: ", "))"
            )
        }
        return .passed(wanted)
    }

    private func problems(of timeline: CaptureTimeline, _ expected: Expectations) -> CheckOutcome {
        if timeline.malformed == expected.malformed { return .passed("\(expected.malformed) packets") }
        let first = timeline.problems.first.map { ": \($0)" } ?? ""
        return .failed("\(timeline.malformed) packets have problems, not \(expected.malformed)\(first)")
    }

    private func check(_ named: [String], exercised: Set<String>, _ catalogue: RequirementCatalogue) -> CheckOutcome {
        for id in named {
            guard let requirement = catalogue[id] else {
                return .failed("\(id) is not in docs/protocol/requirements.md")
            }
            // Evidence from a replay can be checked only where replays are run.
            if replay == nil, requirement.evidence.contains(.check("replay")) { continue }
            if !requirement.evidence.isEmpty, !exercised.contains(id) {
                return .failed("the capture does not exercise requirement \(id)")
            }
        }
        return named.isEmpty ? .skipped("no requirement is named") : .passed("\(named.count) requirements")
    }
}
