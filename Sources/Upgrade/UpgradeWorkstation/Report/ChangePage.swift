import Reporting
import UpgradeDriver

/// The self-contained pages for a change ticket.
enum ChangePage {
    private static let style = Page.style(EmbeddedFiles.report_css)
    private static let policy = "default-src 'none'; style-src 'unsafe-inline'"

    static func html(of plan: PlanReport) -> String {
        let warnings = plan.checks.count { $0.finding.severity == .warning }
        let verdict =
            plan.ready ? "Nothing stops the upgrade. Warnings: \(warnings)." : "Do not begin: a check has failed."
        let order = plan.ready && plan.method != .reload ? ["Order: \(plan.order.joined(separator: ", "))."] : []
        let limit = plan.pointOfNoReturn.map {
            ["Point of no return: the stop of \($0), if Pacemaker's feature set rises."]
        }
        let headlines = [verdict] + (plan.outlook ?? []) + order
        let steps = plan.steps.map { step in
            let details = step.details.isEmpty ? ["only recorded in the journal"] : step.details
            return Markup.folded(
                "\(step.node ?? "cluster"): \(step.text)",
                Markup("ul", details.map { Markup("li", text: $0) })
            )
        }
        return page(
            "Plan for the \(subject(of: plan))",
            plan,
            at: plan.time,
            [
                box(headlines + (plan.ready ? limit ?? [] : []), isBad: !plan.ready),
                checks(plan),
                .section("Packages to install", packages(plan.updates, order: plan.order)),
                moves(plan),
                .section("Steps", steps),
            ]
        )
    }

    static func html(of run: RunReport) -> String {
        let result = run.result
        let lines =
            [result.summary] + result.seen.map(\.sentence)
            + (result.remedy?.split(separator: "\n").map(String.init) ?? [])
        let interruptions = result.serviceInterruptions.map { [clock($0.start)] + $0.cells }
        let gaps = result.withoutRedundancy.map { [clock($0.start)] + $0.cells }
        let differences = (result.packageDifferences ?? []).map { [$0.text] }
        let timeline = run.timeline.map { [clock($0.time), $0.node ?? "cluster", $0.step.title(in: run.plan.method)] }
        let isObserved = result.outages.isEmpty && result.report.allSatisfy(\.isObserved)
        let noInterruption = isObserved ? "None was recorded." : "Unknown: the services were not always observed."
        let skipped = result.skipped.map { "\($0) had nothing to install, and stayed in service." }
        return page(
            "Report on the \(subject(of: run.plan))",
            run.plan,
            at: run.time,
            [
                box(result.outages.map(\.text) + lines, isBad: result.exitStatus != 0),
                .section(
                    "Timeline",
                    [
                        chart(of: run),
                        timeline.isEmpty ? .empty : .folded("Every step", .table(["ended", "node", "step"], timeline)),
                    ]
                ),
                .section(
                    "Interruptions",
                    [
                        interruptions.isEmpty
                            ? Markup("p", text: noInterruption)
                            : .table(["since"] + Interruption.heading, interruptions)
                    ]
                ),
                .section("Time without redundancy", [.table(["since"] + RedundancyGap.heading, gaps)]),
                .section(
                    "Nodes",
                    [.table(DriverOutcome.Row.heading, result.report.map(\.cells))]
                        + skipped.map { Markup("p", text: $0) }
                ),
                .section("Notes", result.notes.map { Markup("p", text: $0) }),
                .section(
                    "Packages",
                    packages(run.packages, order: run.plan.order) + [
                        .table(["versions that differ between the nodes"], differences)
                    ]
                ),
                moves(run.plan),
                checks(run.plan),
            ]
        )
    }

    private static func subject(of plan: PlanReport) -> String {
        "\(plan.isPatchRun ? "patch run" : "upgrade") of \(plan.cluster.isEmpty ? "the cluster" : plan.cluster)"
    }

    private static func page(_ title: String, _ plan: PlanReport, at time: Double, _ sections: [Markup]) -> String {
        let facts = [
            DriverDisplay.clock(time, format: "%F %T %Z"),
            plan.method.map { "method \($0.rawValue)" },
            plan.release.map { "release \($0)" },
        ]
        let header = Markup(
            "header",
            [Markup("h1", text: title), Markup("p", text: facts.compactMap(\.self).joined(separator: ", "))]
        )
        return Page.head(title: title, style: style, policy: policy) + header.html + Markup("main", sections).html
            + "</body>\n</html>\n"
    }

    private static func box(_ lines: [String], isBad: Bool) -> Markup {
        Markup("div", classes: isBad ? "verdict bad" : "verdict", lines.map { Markup("p", text: $0) })
    }

    private static func checks(_ plan: PlanReport) -> Markup {
        let findings = plan.checks.map(\.finding).sorted { $0.severity < $1.severity }
        let rows = findings.map {
            [$0.severity.rawValue, $0.subject, ([$0.sentence] + $0.details).joined(separator: "; ")]
        }
        return .section(
            "Checks of the plan",
            [.table(["result", "subject", "finding"], rows, classes: findings.map(\.severity.rawValue))]
        )
    }

    private static func moves(_ plan: PlanReport) -> Markup {
        guard let phases = plan.forecast else { return .empty }
        let rows = phases.flatMap { phase in phase.moves.map { [phase.title, $0.text] } }
        return .section(
            "Planned moves",
            [rows.isEmpty ? Markup("p", text: "No service moves.") : .table(["when", "what"], rows)]
        )
    }

    private static func packages(_ changes: [String: [PackageChange]], order: [String]) -> [Markup] {
        order.compactMap { node in
            guard let list = changes[node] else { return nil }
            guard !list.isEmpty else { return Markup("p", text: "\(node): none") }
            let rows = list.map { [$0.name, $0.from ?? "(new)", $0.to ?? "(removed)"] }
            return .folded("\(node): \(PackageChange.count(list))", .table(["package", "from", "to"], rows))
        }
    }

    /// A row for each node that was away, and for each resource that was down.
    private static func chart(of run: RunReport) -> Markup {
        let absences = run.result.withoutRedundancy.map {
            (name: "\($0.node) away", period: $0.start...$0.start + $0.seconds)
        }
        let outages = run.result.interruptions.map {
            (name: "\($0.resource) \($0.kind.rawValue)", period: $0.start...$0.start + $0.seconds)
        }
        let periods = (absences + outages).map(\.period)
        guard let start = periods.map(\.lowerBound).min(), let end = periods.map(\.upperBound).max(), end > start else {
            return .empty
        }
        func rows(_ spans: [(name: String, period: ClosedRange<Double>)], classes: String?) -> [Markup] {
            Dictionary(grouping: spans, by: \.name).sorted {
                ($0.value[0].period.lowerBound, $0.key) < ($1.value[0].period.lowerBound, $1.key)
            }
            .map { name, own in
                let bars = own.map {
                    Markup.bar(
                        from: ($0.period.lowerBound - start) / (end - start),
                        to: ($0.period.upperBound - start) / (end - start)
                    )
                }
                return Markup("tr", classes: classes, [Markup("th", text: name), Markup("td", bars)])
            }
        }
        let axis = Markup(
            "tr",
            classes: "axis",
            [Markup("th", []), Markup("td", [.text(clock(start)), Markup("b", text: clock(end))])]
        )
        return Markup("table", classes: "chart", rows(absences, classes: nil) + rows(outages, classes: "down") + [axis])
    }

    private static func clock(_ time: Double) -> String { DriverDisplay.clock(time, format: "%F %T") }
}

extension PlanDirectory {
    package static let planPage = "plan-report.html"
    package static let runPage = "report.html"

    func save(_ report: PlanReport) throws {
        try store(record: report)
        try write(Array(ChangePage.html(of: report).utf8), as: Self.planPage)
    }

    package func save(_ report: RunReport) throws {
        try write(Array(try JSON.line(report).utf8), as: RunReport.fileName)
        try write(Array(ChangePage.html(of: report).utf8), as: Self.runPage)
    }
}
