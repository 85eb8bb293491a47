import CompatWire
import Reporting

extension CompatReport {
    /// index.html: one page without scripts, whose only links lead to the files of the runs.
    var html: String {
        let style = Page.style(EmbeddedFiles.compat_css)
        let names = builds.map(\.name).joined(separator: ", ")
        var page = Page.head(
            title: "Compatibility of \(names)",
            style: style,
            policy: "default-src 'none'; style-src \(Page.source(of: style))"
        )
        page +=
            """
            <header><h1>Compatibility of \(escaped(names))</h1><p>ringbridge compat \
            \(escaped(version))</p></header>\n<main>\n
            """
        page += "<p class=\"fine\">\(escaped(conclusion))</p>\n"
        let changes = results.compactMap { result in
            change(of: result).map { [link(result, result.cell.name), escaped($0)] }
        }
        if !changes.isEmpty {
            page += "<h2>Changes from the known results</h2>\n" + table(["cell", "result"], changes)
        }
        if sections.count > 1 {
            let rows = sections.map { ["<a href=\"#\($0.pair.name)\">\($0.pair.name)</a>", Self.tally($0.results)] }
            page += "<h2>Pairs</h2>\n" + table(["pair", "cells"], rows)
        }
        page += sections.map(html(of:)).joined()
        let rows = builds.map { build in
            [[build.name], [build.kind.rawValue, build.location], build.banner, libraries(of: build)].map {
                $0.map(escaped).joined(separator: "<br>")
            }
        }
        page += "<h2>Builds</h2>\n" + table(["build", "location", "version", "libraries loaded"], rows)
        return page + "</main>\n</body>\n</html>\n"
    }

    private func html(of section: Section) -> String {
        let pair = section.pair
        let title =
            "\(pair.old.build.name) and \(pair.new.build.name)\(pair.isThroughRelay ? ", through the relay" : "")"
        var text = "<h2 id=\"\(pair.name)\">\(escaped(title))</h2>\n"
        let rows = section.cases.map { scenario in
            ["\(scenario.rawValue)<small>\(escaped(scenario.purpose.summary))</small>"]
                + section.profiles.map { section[scenario, $0].map(badge).joined(separator: " ") }
        }
        text += table(["case"] + section.profiles.map(\.rawValue), rows, as: "matrix")
        var legend = "An empty field was not selected."
        if Set(section.results.map(\.cell.representative)).count > 1 {
            legend += " The first result has \(pair.old.build.name) as the representative,"
            legend += " and the second \(pair.new.build.name)."
        }
        if section.results.contains(where: \.isInherited) { legend += " *: not run; the result of form." }
        text += "<p class=\"legend\">\(escaped(legend))</p>\n"
        if !section.rules.isEmpty {
            text += "<h3>Rules of the upgrade</h3>\n"
            text += table(["rule", "evidence"], section.rules.map { [escaped($0.rule), escaped($0.evidence)] })
        }
        text += section.problems.map(details).joined()
        return text + wireDiff(of: section) + "<p>\(escaped(section.coverageLine))</p>\n"
    }

    private func wireDiff(of section: Section) -> String {
        guard let differences = section.wireDifferences else { return "" }
        let changes = WireDiff(section.results).lines
        var text = preformatted(changes)
        if !differences.isEmpty { text += table(WireDifference.columns, differences.map { $0.row.map(escaped) }) }
        return "<h3>Wire diff</h3>\n" + (text.isEmpty ? "<p>Wire diff: \(section.emptyWireDiff).</p>\n" : text)
    }

    private func preformatted(_ lines: [String]) -> String {
        lines.isEmpty ? "" : "<pre>\(lines.map(escaped).joined(separator: "\n"))</pre>\n"
    }

    private func badge(_ result: CellResult) -> String {
        let kind = result.verdict.kind.prefix { $0 != " " }
        return
            """
            <span class=\"result \
            \(kind)\">\(link(result, result.verdict.text + (result.isInherited ? "*" : "")))</span>
            """
    }

    /// A link to the cell's explanation, or to its files if it has passed.
    private func link(_ result: CellResult, _ text: String) -> String {
        var shown = result.cell
        if result.isInherited {
            shown.scenario = .form
            shown.seed = nil
        }
        let target = result.verdict == .pass ? (result.evidence?.directory ?? "") + "/" : "#" + shown.name
        return "<a href=\"\(escaped(target))\" title=\"\(escaped(result.cell.name))\">\(escaped(text))</a>"
    }

    private func details(_ group: [CellResult]) -> String {
        let first = group[0]
        var text = "<section class=\"problem \(first.verdict.kind.prefix { $0 != " " })\">\n"
        text += "<h3>\(escaped(first.verdict.text))</h3>\n"
        text += preformatted(first.quotations + (first.firstDifference?.lines() ?? []))
        for remark in [first.reason, first.silence, first.hint].compactMap({ $0 }) {
            text += "<p>\(escaped(remark))</p>\n"
        }
        for result in group {
            let runs =
                result.runs.enumerated().map { ("run \($0.offset + 1)", $0.element) }
                + result.controls.flatMap { control in control.runs.map { ("\(control.build) alone", $0) } }
            let rows = runs.map { name, run -> [String] in
                let files = [
                    ("steps", "steps.log"), ("analysis", "analysis.txt"), ("capture", "capture.pcap"),
                    ("all files", ""),
                ]
                let links =
                    run.directory.map { directory in
                        files.map { "<a href=\"\(escaped(directory))/\($0.1)\">\($0.0)</a>" }
                    } ?? []
                let outcome = run.word + (run.failure.map { ": " + $0.reason } ?? "")
                let lines = [outcome] + result.firstComplaints(in: run).map(\.text)
                return [escaped(name), lines.map(escaped).joined(separator: "<br>"), links.joined(separator: " ")]
            }
            let summary = [result.cell.name, result.controlSummary].compactMap { $0 }.joined(separator: ": ")
            text += "<details id=\"\(escaped(result.cell.name))\"><summary>\(escaped(summary))</summary>\n"
            text += "<p>Requirements: \(result.cell.scenario.purpose.requirements.joined(separator: ", "))</p>\n"
            text += "<pre>\(escaped(result.cell.command))</pre>\n" + table(["run", "outcome", "files"], rows)
            if let lines = result.evidence?.diagnosis, !lines.isEmpty {
                text += "<p>The beginning of the analysis:</p>\n" + preformatted(lines)
            }
            text += "</details>\n"
        }
        return text + "</section>\n"
    }

    /// A table whose cells are HTML already.
    private func table(_ head: [String], _ rows: [[String]], as kind: String = "list") -> String {
        let body = rows.map { "<tr>" + $0.map { "<td>\($0)</td>" }.joined() + "</tr>\n" }.joined()
        return "<div class=\"wide\"><table class=\"\(kind)\">\n<tr>" + head.map { "<th>\($0)</th>" }.joined()
            + "</tr>\n\(body)</table></div>\n"
    }

    private func escaped(_ text: String) -> String { PageText.html(text) }
}
