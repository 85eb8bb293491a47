import Dissection
import OutageLedger
import OutageViews
import Reporting
import TotemWire
import WireFormat

/// The report as one self-contained HTML page: findings and tables as text, and chart data for the page's script.
struct AnalysisPage {
    let analysis: CaptureAnalysis
    let diagnosis: Diagnosis
    let report: AnalysisReport

    /// Size limits, so that a browser can open the page for any capture.
    private static let findingLimit = 200
    private static let lineLimit = 1000
    private static let logLineLimit = 5000
    private static let packetLimit = 2000
    private static let columnLimit = 64

    private static let style = Page.style(EmbeddedFiles.page_css)
    private static let script = EmbeddedFiles.page_js

    func append(to text: inout TextBuffer) {
        // Only the page's own script may run, whatever a capture contains, and nothing is loaded.
        let policy = "default-src 'none'; style-src 'unsafe-inline'; script-src \(Page.source(of: Self.script))"
        let title = report.isCalm ? report.calm : report.findings[0].summary
        text.append(Page.head(title: title, style: Self.style, policy: policy))
        text.append(
            """
            <header>
            <h1>What happened to the cluster</h1>
            <details><summary>Input</summary><p>\(PageText.html(origin))</p></details>
            </header>
            <main>

            """
        )
        for table in [report.factsTable, report.endTable].compactMap({ $0 }) { append(table, isOpen: true, to: &text) }
        appendFindings(to: &text)
        if let history = diagnosis.bridge?.history, let end = analysis.recording.last {
            text.append(BridgePicture(history, from: diagnosis.ledger.start.time, to: end.time).html)
        }
        if report.hasTimes { text.append(Self.pictures) }
        appendLines(to: &text)
        appendTables(to: &text)
        appendRemarks(to: &text)
        // Every chart has a time axis.
        guard report.hasTimes else { return text.append("</main>\n</body>\n</html>\n") }
        text.append("</main>\n<script type=\"application/json\" id=\"data\">")
        text.append(
            PageData(
                analysis: analysis,
                diagnosis: diagnosis,
                report: report,
                packets: Self.packetLimit,
                columns: Self.columnLimit
            ).json
        )
        text.append("</script>\n<script>\(Self.script)</script>\n</body>\n</html>\n")
    }

    private var origin: String {
        let inputs = report.files + report.logs
        let files = inputs.prefix(8).map { Wording.text(Array($0.utf8)) }.joined(separator: ", ")
        return ([files + (inputs.count > 8 ? " and \(inputs.count - 8) more files" : "")] + report.origin).joined(
            separator: " · "
        )
    }

    // MARK: Findings

    private func appendFindings(to text: inout TextBuffer) {
        text.append("<section id=\"findings\" class=\"findings\">\n<h2>Findings</h2>\n")
        if report.isCalm {
            text.append(
                "<p\(report.end.verdict == .good ? " class=\"fine\"" : "")>\(PageText.html(report.calm)).</p>\n"
            )
        }
        let findings = report.numberedFindings
        let quoted = report.quotedFinding
        if quoted == nil { appendQuotes(to: &text) }
        text.append("<ol>\n")
        let firstNotice =
            report.isCalm ? nil : findings.prefix(Self.findingLimit).firstIndex { $0.severity == "notice" }
        for (index, finding) in findings.prefix(Self.findingLimit).enumerated() {
            // Notices would push the chart out of sight.
            if index == firstNotice {
                text.append("</ol>\n<details>\n<summary>Notices (\(findings.count - index))</summary>\n<ol>\n")
            }
            // Severities differ by word and sign, not by colour alone.
            let sign = finding.severity == "critical" ? "■" : finding.severity == "warning" ? "▲" : "○"
            text.append("<li class=\"\(finding.severity)\" id=\"finding-\(index + 1)\">\n")
            text.append("<h3><span class=\"severity\">\(index + 1) \(sign) \(finding.severity)</span> ")
            text.append("\(PageText.html(finding.summary))</h3>\n")
            if let outcome = finding.outcome {
                text.append("<p class=\"advice\"><b>Outcome:</b> \(PageText.html(outcome))</p>\n")
            }
            if finding.advice != "nothing" {
                text.append("<p class=\"advice\"><b>What to do:</b> \(PageText.html(finding.advice))</p>\n")
            }
            if index == quoted { appendQuotes(to: &text) }
            text.append("<ul>\n<li>\(finding.when ?? "at an unknown time")")
            if !finding.frames.isEmpty {
                let links = finding.frames.map { "<a href=\"#packets\" data-frame=\"\($0)\">\($0)</a>" }
                text.append("; frames \(links.joined(separator: " "))")
            }
            text.append("</li>\n")
            for detail in finding.details { text.append("<li>\(PageText.html(detail))</li>\n") }
            for rule in finding.rules ?? [] {
                text.append("<li><code>\(rule.rule)</code>: \(PageText.html(rule.reason))</li>\n")
            }
            text.append("</ul>\n")
            appendChain(finding.consequences, to: &text)
            text.append("</li>\n")
        }
        text.append(firstNotice == nil ? "</ol>\n" : "</ol>\n</details>\n")
        if findings.count > Self.findingLimit {
            text.append(
                "<p>and \(findings.count - Self.findingLimit) more, "
                    + "which <code>ringbridge analyze</code> lists</p>\n"
            )
        }
        for (title, lines) in report.endLists {
            text.append("<h3>\(title)</h3>\n" + lines.map { "<p>\(PageText.html($0))</p>\n" }.joined())
        }
        text.append("</section>\n")
    }

    private func appendQuotes(to text: inout TextBuffer) {
        guard !report.quotes.isEmpty else { return }
        text.append("<table class=\"chain quotes\">\n<caption>\(report.quotesTitle)</caption>\n")
        for line in report.quotes {
            let time = AnalysisReport.clock(line.localTime ?? line.time, withDate: report.quotedFinding == nil)
            text.append("<tr><td>\(time)</td><td>\(PageText.html(line.node))</td><td>\(PageText.html(line.text))</td>")
            text.append("<td>\(Self.link(to: line.source))</td></tr>\n")
        }
        text.append("</table>\n")
    }

    private func appendRemarks(to text: inout TextBuffer) {
        guard !report.remarks.isEmpty else { return }
        text.append("<section id=\"remarks\">\n<h2>\(AnalysisReport.remarksTitle)</h2>\n")
        text.append(report.remarks.map { "<p>\(PageText.html($0))</p>\n" }.joined() + "</section>\n")
    }

    private func appendChain(_ effects: [AnalysisReport.Effect], to text: inout TextBuffer) {
        guard !effects.isEmpty else { return }
        text.append(
            "<table class=\"chain\">\n<tr><th>\(zone)</th><th>stage</th><th>what happened</th><th>source</th></tr>\n"
        )
        for effect in effects {
            let source = effect.source.map(Self.link)
            text.append(
                "<tr><td>\(effect.clock)</td><td>\(effect.stage)</td><td>\(PageText.html(effect.sentence))</td>"
            )
            text.append("<td>\(source ?? "inferred")</td></tr>\n")
        }
        text.append("</table>\n")
    }

    private var zone: String { report.localStart == nil ? "UTC" : "local time" }

    /// The end of a citation's path, with all of it as a tooltip.
    private static func short(_ source: String) -> String {
        "<span title=\"\(PageText.html(source))\">\(PageText.html(AnalysisReport.short(source)))</span>"
    }

    private static func link(to source: String) -> String {
        "<a href=\"#lines\" data-source=\"\(PageText.html(source))\">\(short(source))</a>"
    }

    // MARK: Log lines

    private func appendLines(to text: inout TextBuffer) {
        guard !report.timeline.isEmpty else { return }
        // Each kind has its own limit, so that a flood of quoted lines displaces no line that a finding cites.
        let lines = [false, true].flatMap { isQuoted -> [Int] in
            let own = report.timeline.indices.filter { (report.timeline[$0].isQuoted == true) == isQuoted }
            let near = own.count > Self.logLineLimit ? report.aroundIncidents(own, limit: Self.logLineLimit) : own
            return near.isEmpty ? own.suffix(Self.logLineLimit) : near
        }.sorted().map { report.timeline[$0] }
        text.append("<section id=\"lines\">\n<h2>Log lines of all nodes</h2>\n<div id=\"line-tools\"></div>\n")
        text.append(
            "<div id=\"line-list\"><table>\n<tr><th>\(zone)</th><th>node</th><th>message</th><th>source</th></tr>\n"
        )
        for line in lines {
            text.append(line.isQuoted == true ? "<tr class=\"quoted\"" : "<tr")
            text.append(" data-at=\"\(line.at)\" data-resource=\"\(PageText.html(line.resource ?? ""))\">")
            text.append("<td>\(AnalysisReport.clock(line.localTime ?? line.time, withDate: true))</td>")
            text.append("<td>\(PageText.html(line.node))</td><td>\(PageText.html(line.text))</td>")
            text.append("<td>\(Self.short(line.source))</td></tr>\n")
        }
        text.append("</table></div>\n")
        if lines.count < report.timeline.count {
            text.append("<p>and \(report.timeline.count - lines.count) more, which <code>--timeline</code> lists</p>\n")
        }
        text.append("</section>\n")
    }

    // MARK: Charts

    /// The containers that the script draws into.
    private static let pictures = """
        <noscript><p>The pictures need JavaScript. Findings and tables are complete without it.</p></noscript>
        <div id="pictures" hidden>
        <div id="time" role="toolbar" aria-label="Time shown"></div>
        <section><h2>Members</h2><div class="chart" id="members"></div><p class="legend" id="members-legend"></p></section>
        <section><h2>Resources</h2><div class="chart" id="resources"></div><p class="legend" id="resources-legend"></p></section>
        <section><h2>Token</h2><div class="chart" id="token"></div><p class="legend" id="token-legend"></p></section>
        <section><h2>Links</h2><div class="chart" id="links"></div><p class="legend" id="links-legend"></p></section>
        <section><h2>Messages</h2><div class="chart" id="messages"></div><p class="legend" id="messages-legend"></p></section>
        <section id="packets"><h2>Packets between the nodes</h2><div id="diagram-tools"></div><p class="legend" id="diagram-legend"></p>
        <div id="diagram" tabindex="0" role="group" aria-label="Packets"></div><output id="packet"></output></section>
        </div>

        """

    // MARK: Tables

    private func appendTables(to text: inout TextBuffer) {
        let tables = report.tables.compactMap { $0 }
        guard !tables.isEmpty else { return }
        text.append("<section id=\"tables\">\n<h2>Tables</h2>\n")
        for titled in tables { append(titled, isOpen: false, to: &text) }
        text.append("</section>\n")
    }

    private func append(_ titled: AnalysisReport.TitledTable, isOpen: Bool, to text: inout TextBuffer) {
        text.append(isOpen ? "<details open>\n" : "<details>\n")
        text.append("<summary>\(PageText.html(titled.title))</summary>\n<div class=\"wide\"><table>\n")
        for (index, row) in titled.table.rows.prefix(Self.lineLimit + 1).enumerated() {
            let cell = index == 0 ? "th" : "td"
            text.append("<tr>")
            for (column, value) in row.enumerated() {
                text.append(titled.table.numbers.contains(column) ? "<\(cell) class=\"number\">" : "<\(cell)>")
                text.append("\(PageText.html(value))</\(cell)>")
            }
            text.append("</tr>\n")
        }
        text.append("</table></div>\n")
        let omitted = titled.table.rows.count - 1 - Self.lineLimit
        if omitted > 0 {
            text.append("<p>and \(omitted) more lines, which <code>ringbridge analyze</code> writes</p>\n")
        }
        if let remark = titled.remark { text.append("<p>\(PageText.html(remark))</p>\n") }
        text.append("</details>\n")
    }
}

extension CaptureAnalysis {
    /// Appends the report with charts as an HTML page. The analysis must have been created with `keepsPackets`.
    public func appendPage(to text: inout TextBuffer) {
        let diagnosis = Diagnosis(self)
        let report = report(diagnosis, listsSurroundings: true)
        AnalysisPage(analysis: self, diagnosis: diagnosis, report: report).append(to: &text)
    }
}
