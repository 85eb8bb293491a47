import Reporting
import UpgradeModel

/// The report as one page for a browser. It loads nothing and needs no script.
struct RehearsalPage {
    let report: RehearsalReport

    private static let style = Page.style(EmbeddedFiles.rehearsal_css)
    private static let policy = "default-src 'none'; style-src 'unsafe-inline'"

    private var plan: UpgradeSchedule { report.plan }

    var text: String {
        Page.head(title: report.result, style: Self.style, policy: Self.policy) + """
            <header>
            <h1>Rehearsal of an upgrade</h1>
            <p>\(html(report.title))</p>
            </header>
            <main>
            \(findings)
            \(plan.steps.isEmpty ? "" : timeline + steps)
            \(repetition)
            </main>
            </body>
            </html>

            """
    }

    private func html(_ text: String) -> String { PageText.html(text) }

    /// Renders text between backticks as code.
    private func marked(_ text: String) -> String {
        text.split(separator: "`", omittingEmptySubsequences: false).enumerated()
            .map { $0.offset % 2 == 1 ? "<code>\(html(String($0.element)))</code>" : html(String($0.element)) }.joined()
    }

    // MARK: Findings

    private var findings: String {
        let items = report.findings.enumerated().map { index, entry in
            let finding = entry.finding
            // Severities differ by word and sign, not by colour alone.
            let sign = finding.severity == .critical ? "■" : "▲"
            let place = entry.place.map { " · \($0)" } ?? ""
            let details = finding.details + (report.repetition(of: entry).map { ["again: `\($0)`"] } ?? [])
            return """
                <li class="\(finding.severity.rawValue)" id="finding-\(index + 1)">
                <h3><span class="severity">\(index + 1) \(sign) \(finding.severity.rawValue)\(html(place))</span> \(marked(finding.summary))</h3>
                <p><b>Cause:</b> \(marked(entry.cause))</p>
                <p class="advice"><b>What to do:</b> \(marked(finding.remedy ?? ""))</p>
                <ul>\(details.map { "<li>\(marked($0))</li>" }.joined())</ul>
                </li>

                """
        }
        let sample = report.sample.map { "\n<p>\(marked($0.text(plan)))</p>" } ?? ""
        return """
            <section id="findings" class="findings">
            <h2>Findings</h2>
            <p class="fine\(report.hasPassed ? "" : " bad")">\(html(report.result))</p>\(sample)
            <ol>
            \(items.joined())</ol>
            </section>
            """
    }

    // MARK: Timeline

    /// Each node's side at each step: one row per node, in upgrade order.
    private var timeline: String {
        let columns = plan.steps.indices
        func row(_ title: String, _ cell: (Int) -> String) -> String {
            "<tr><th scope=\"row\">\(html(title))</th>\(columns.map { "<td>\(cell($0))</td>" }.joined())</tr>\n"
        }
        let lanes = plan.steps.enumerated().map { turn, step in
            row(plan.nodes[step.node].name) { column in
                let state = column < turn ? "old" : column == turn ? "away" : "new"
                return "<span class=\"\(state)\">\(state == "away" ? "offline" : state)</span>"
            }
        }
        func quorum(_ text: @escaping (UpgradeSchedule.Quorum) -> String) -> (Int) -> String {
            { plan.steps[$0].quorum.map(text).joined(separator: "<br>") }
        }
        let facts = [
            row("votes left", quorum { "\($0.votes)" }), row("needed", quorum { "\($0.needed)" }),
            row("quorum", quorum { $0.isQuorate ? "yes" : "<b class=\"bad\">no</b>" }),
            row("may also fail") { html(plan.spareText(plan.steps[$0])) },
            row("faults") { count($0, isRollback: false) }, row("rollback") { count($0, isRollback: true) },
        ].joined()
        return """
            <section id="timeline">
            <h2>Timeline</h2>
            <div class="wide" tabindex="0" role="region" aria-label="Timeline"><table class="moves">
            <thead><tr><th>step</th>\(columns.map { "<th scope=\"col\">\($0 + 1)</th>" }.joined())</tr></thead>
            <tbody>
            \(lanes.joined())\(facts)</tbody>
            </table></div>
            <p class="legend">Votes: those that remain while the node is offline. Faults: how many were injected at this step, and how \
            many of them caused a failure.</p>
            </section>

            """
    }

    private func count(_ step: Int, isRollback: Bool) -> String {
        let outcomes = report.outcomes.filter { $0.step == step && $0.isRollback == isRollback }
        guard !outcomes.isEmpty else { return "–" }
        let broken = outcomes.reduce(0) { $0 + $1.broken }
        let count = outcomes.reduce(0) { $0 + ($1.fault == nil ? 0 : $1.count) }
        if broken == 0, report.sample?.steps.contains(step) == false { return "not sampled" }
        return broken == 0 ? count == 0 ? "passed" : "\(count) passed" : "<b class=\"bad\">\(broken) failed</b>"
    }

    // MARK: Steps

    private var steps: String {
        let items = plan.steps.enumerated().map { index, step in
            let node = plan.nodes[step.node]
            return """
                <li id="step-\(index + 1)">
                <h3>\(index + 1). Upgrade \(html(node.name))</h3>
                <p>\(html(step.reason)) · id \(node.id) · \(html(addresses(of: node)))</p>
                \(votes(step))
                <p>\(step.quorum.allSatisfy(\.isQuorate) ? "" : "<b class=\"bad\">No quorum.</b> ")Remaining votes: \
                \(html(step.quorumText)). \
                Nodes that may also fail: \(html(plan.spareText(step))).</p>
                \(faultResults(index))
                <details><summary>What to do on \(html(node.name))</summary>
                <ol>\(report.instructions[step.node].map { "<li>\(marked($0))</li>" }.joined())</ol>
                </details>
                </li>

                """
        }
        return "<section>\n<h2>Step by step</h2>\n<ol class=\"steps\">\n\(items.joined())</ol>\n</section>\n"
    }

    private func addresses(of node: UpgradeSchedule.Node) -> String {
        node.oldAddress == node.newAddress ? node.oldAddress : "\(node.oldAddress), then \(node.newAddress)"
    }

    /// The votes as a bar, with a mark at the quorum. The sentence below it carries the same information.
    private func votes(_ step: UpgradeSchedule.Step) -> String {
        let all = plan.nodes.indices.reduce(0) { $0 + plan.votes(of: $1) }
        guard let needed = step.quorum.map(\.needed).max(), all > 0 else { return "" }
        // The offline node comes last, so that the mark shows whether its votes are needed.
        let order = plan.nodes.indices.filter { $0 != step.node } + [step.node]
        let bars = order.filter { plan.votes(of: $0) > 0 }.map { place in
            let node = plan.nodes[place]
            return
                """
                <span\(place == step.node ? " class=\"away\"" : "") \
                style=\"flex-grow:\(plan.votes(of: place))\">\(html(node.name))</span>
                """
        }
        let mark = min(100, Double(needed) / Double(all) * 100)
        return "<div class=\"votes\" aria-hidden=\"true\">\(bars.joined())<i style=\"left:\(mark)%\">needed</i></div>"
    }

    /// The results of the faults at a step.
    private func faultResults(_ step: Int) -> String {
        let outcomes = report.outcomes.filter { $0.step == step && !$0.isRollback }
        guard !outcomes.isEmpty else { return "" }
        let items = ([nil] + InjectedFault.allCases).compactMap { fault -> String? in
            let these = outcomes.filter { $0.fault == fault }
            let count = these.reduce(0) { $0 + $1.count }
            guard count > 0 else { return nil }
            let broken = these.reduce(0) { $0 + $1.broken }
            let title = fault.map { $0.title(plan.kind) } ?? "the upgrade without faults"
            return broken == 0
                ? "<li>✓ \(html(title)), \(count) ×</li>"
                : "<li class=\"bad\">✗ \(html(title)): \(broken) of \(count) failed</li>"
        }
        return "<ul class=\"nights\">\(items.joined())</ul>"
    }

    private var repetition: String {
        """
        <section>
        <h2>Repeat this rehearsal</h2>
        <p><code>\(html(report.command))</code></p>
        </section>
        """
    }
}

extension RehearsalReport {
    /// The report as a self-contained HTML page.
    public var page: String { RehearsalPage(report: self).text }
}
