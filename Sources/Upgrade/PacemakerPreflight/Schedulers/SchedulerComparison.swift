import Configuration
import LinuxRuntime
import Reporting

/// Finds what the new scheduler does when it takes over, which is when the last old node leaves.
///
/// The old `crm_simulate` first executes all its pending actions. Both versions then plan from that same state.
struct SchedulerComparison {
    struct Outcome {
        var findings: [Finding]
        /// The new scheduler has planned for running resources.
        var isComplete = false
    }

    private struct Simulation {
        var transition: Transition
        /// The CIB afterwards, in a schema of the tool's version.
        var cib: String
        /// The warnings from the conversion to that schema.
        var warnings: [String]
    }

    private enum Failure: Error {
        case rejected(PacemakerTools, details: [String])
        case broken(PacemakerTools, reason: String)
    }

    let cib: PacemakerCIB
    let nodes: [String]
    let target: PacemakerTarget

    /// The maximum number of transitions for the old scheduler to settle.
    private static let rounds = 4

    /// A CIB that every version accepts, to distinguish a rejected CIB from a broken tool.
    private static let emptyCIB = """
        <cib validate-with="pacemaker-1.2" admin_epoch="0" epoch="1" num_updates="0">\
        <configuration><crm_config/><nodes/><resources/><constraints/></configuration><status/></cib>
        """

    func run() -> Outcome {
        guard let new = target.new else { return Outcome(findings: [withoutTools]) }
        do { return try compare(with: new) } catch { return Outcome(findings: [finding(error)]) }
    }

    private var withoutTools: Finding {
        if let version = target.version, version == cib.runningVersion {
            return .ok("Pacemaker stays at \(version), and so does its scheduler")
        }
        return .note(
            nil,
            "not checked: what a newer Pacemaker would stop or move"
                + (target.release == nil ? ", and which agents it lacks" : "")
                + (target.hostFailure.map { " (on this host, \($0))" } ?? ""),
            remedy:
                """
                pass the root directory of the new system with --new-root, \
                or run `check` again on the first upgraded node
                """
        ).omitting(.unchecked("the new scheduler"))
    }

    private func compare(with new: PacemakerTools) throws(Failure) -> Outcome {
        let original = Self.withoutDeclaration(cib.text)
        let converted = try simulate(new, original, ["--run"])
        var disruptions = try dropped(from: converted, new).map { "Drop \($0.label)" }
        var findings = [Finding]()
        var baseline = ""
        var extra: [Transition.Action] = []
        if let old = target.old {
            let (state, pending) = try settle(original, with: old)
            let planned = try state.map { (state) throws(Failure) in try simulate(new, state, ["--run"]) } ?? converted
            extra = planned.transition.actions(beyond: pending)
            baseline =
                "beyond what \(old.version) plans" + (cib.hasStatus ? "" : " after a simulated start of all nodes")
            if let running = cib.runningVersion, running != old.version {
                findings.append(
                    .note(
                        nil,
                        "the old tools \(old.location) are Pacemaker \(old.version), but the cluster runs \(running)"
                    )
                )
            }
        } else if cib.hasStatus {
            extra = converted.transition.actions
            baseline = "if the cluster is at rest"
        }
        disruptions += extra.filter(\.isDisruptive).map(\.text)
        let isComplete = target.old != nil || cib.hasStatus
        findings.insert(verdict(disruptions, new, baseline: isComplete ? baseline : nil), at: 0)
        let harmless = extra.filter { !$0.isDisruptive }.map(\.text)
        if disruptions.isEmpty, !harmless.isEmpty {
            let summary =
                """
                Pacemaker \(new.version) also plans \(Phrase.count(harmless.count, "action")) without interrupting \
                anything
                """
            findings.append(.note(nil, summary).listing(harmless))
        }
        if !converted.warnings.isEmpty {
            findings.append(
                .note(cib.place, "Pacemaker \(new.version) changes the configuration as it reads it").listing(
                    converted.warnings
                )
            )
        }
        return Outcome(findings: findings, isComplete: isComplete)
    }

    /// `baseline` is nil if no resource was running for the new scheduler.
    private func verdict(_ disruptions: [String], _ new: PacemakerTools, baseline: String?) -> Finding {
        let name = "Pacemaker \(new.version) \(new.location)"
        if !disruptions.isEmpty {
            let hint = target.old == nil ? "; if the cluster has actions pending, wait for them or pass --old-root" : ""
            return .fail(
                cib.place,
                "when the last old node leaves, \(name) would take "
                    + "\(Phrase.count(disruptions.count, "disruptive action"))"
                    + (baseline.map { ", \($0)" } ?? ""),
                remedy:
                    """
                    change the options, stickiness or constraints of these resources until both versions agree, \
                    or stop them first\(hint)
                    """
            ).listing(disruptions)
        }
        guard let baseline else {
            return .note(
                cib.place,
                """
                \(name) accepts the CIB, but what it would stop or move was not checked, \
                because the CIB has no status section
                """,
                remedy: "pass the output of `cibadmin --query` with --cib, or the old system with --old-root"
            ).omitting(.unchecked("the new scheduler"))
        }
        return .ok("\(name) accepts the CIB, and would stop, move, demote or fence nothing \(baseline)")
    }

    /// The resources that are gone after the conversion to the new schema.
    private func dropped(from converted: Simulation, _ new: PacemakerTools) throws(Failure) -> [Resource] {
        let kept: Set<String>
        do { kept = Set(try PacemakerCIB(text: converted.cib, file: "its output").resources.map(\.id)) } catch {
            throw .broken(new, reason: "\(error.place) \(error.problem)")
        }
        return cib.resources.filter { ($0.kind == .primitive || $0.kind == .bundle) && !kept.contains($0.id) }
    }

    /// The CIB after the old scheduler has settled (nil if it had nothing to do), and the actions that it still plans.
    private func settle(_ original: String, with old: PacemakerTools) throws(Failure) -> (
        cib: String?, pending: Transition
    ) {
        var state: String?
        if !cib.hasStatus {
            state = try simulate(old, original, ["--simulate", "--quorum=true"] + nodes.map { "--node-up=\($0)" }).cib
        }
        for _ in 0..<Self.rounds {
            // A transition that cannot be completed is compared as it is.
            guard let step = try? simulate(old, state ?? original, ["--simulate"]) else { break }
            if step.transition.actions.isEmpty { return (state, step.transition) }
            state = step.cib
        }
        return (state, try simulate(old, state ?? original, ["--run"]).transition)
    }

    private func simulate(_ tools: PacemakerTools, _ input: String, _ options: [String]) throws(Failure) -> Simulation {
        let command = [
            "crm_simulate", "--xml-file", PacemakerTools.inputFile, "--save-output", PacemakerTools.outputFile,
            "--save-graph",
            PacemakerTools.graphFile,
        ]
        let (result, control): (PacemakerTools.Result, PacemakerTools.Result?)
        do {
            result = try tools.run(command + options, input)
            control = result.status == 0 ? nil : try tools.run(command + ["--run"], Self.emptyCIB)
        } catch {
            throw .broken(tools, reason: error.description)
        }
        let messages = result.errors.split(separator: "\n")
        guard result.status == 0 else {
            guard control?.status == 0, result.status < 126 else {
                throw .broken(tools, reason: "it \(result.failure)")
            }
            // These lines name elements and attributes, but no values. Others could quote a password.
            let reasons = messages.filter { $0.contains("Relax-NG validity error") || $0.hasPrefix("Cannot upgrade") }
            throw .rejected(tools, details: Self.distinct(reasons, limit: 10))
        }
        guard let transition = Transition(output: result.output, graph: result.graph) else {
            throw .broken(tools, reason: "its transition summary or graph is missing")
        }
        let warnings = messages.filter { $0.hasPrefix("WARNING: ") }.map { $0.dropFirst("WARNING: ".count) }
        return Simulation(transition: transition, cib: result.saved, warnings: Self.distinct(warnings, limit: .max))
    }

    private func finding(_ failure: Failure) -> Finding {
        switch failure {
        case .rejected(let tools, let details):
            .fail(
                cib.place,
                "crm_simulate of Pacemaker \(tools.version) \(tools.location) rejects the CIB",
                remedy:
                    """
                    run that version's `crm_verify --verbose --xml-file FILE` on a copy, \
                    and fix what it reports while all nodes are old
                    """
            ).listing(details)
        case .broken(let tools, let reason):
            .fail(
                nil,
                "crm_simulate of Pacemaker \(tools.version) \(tools.location) gave no result: \(reason)",
                remedy: "make sure that `crm_simulate --run --xml-file FILE` works there on a copy of the CIB"
            )
        }
    }

    private static func distinct(_ lines: [Substring], limit: Int) -> [String] {
        var seen: Set<Substring> = []
        return lines.filter { seen.insert($0).inserted }.prefix(limit).map(String.init)
    }

    /// The text is UTF-8 by now, whatever its XML declaration says.
    private static func withoutDeclaration(_ text: String) -> String {
        guard text.trimmingPrefix("\u{FEFF}").hasPrefix("<?xml"), let end = text.firstIndex(of: ">") else {
            return text
        }
        return String(text[end...].dropFirst())
    }
}
