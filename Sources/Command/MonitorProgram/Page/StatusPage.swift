import LinuxRuntime
import Reporting
import StatusAPI
import StatusQueries

/// The admin page. It works without its script, which only updates it in place.
struct StatusPage {
    let snapshot: StatusWatch.Snapshot

    /// The number of events shown.
    private static let eventLimit = 20

    private static let style = Page.style(EmbeddedFiles.page_css)
    private static let script = EmbeddedFiles.page_js

    /// The page may only run its own script and connect to this monitor.
    static let policy =
        """
        default-src 'none'; style-src \(Page.source(of: style)); script-src \(Page.source(of: script)); \
        connect-src 'self'
        """

    var html: String {
        let upgrade = snapshot.status.map { UpgradeView($0) }
        let cluster = upgrade?.cluster ?? ""
        let subject = if case .gateway = snapshot.status { "Gateway" } else { "Upgrade" }
        return Page.head(title: "\(verdict.title)\(cluster.isEmpty ? "" : ": cluster \(cluster)")", style: Self.style)
            + """
            <header>
            <h1 id="name">\(cluster.isEmpty ? subject : "\(subject) of cluster \(PageText.html(cluster))")</h1>
            <p><span id="source">\(PageText.html(source(upgrade)))</span><span id="live" role="status"></span></p>
            <noscript><p>Reload the page to update it.</p></noscript>
            </header>
            <main>
            <section class="findings" id="next" aria-live="polite">\(findings)</section>
            <section id="nodes">\(upgrade.map(nodes) ?? "")</section>
            <section id="events">\(events)</section>
            </main>
            <script>\(Self.script)</script>
            </body>
            </html>

            """
    }

    private func source(_ upgrade: UpgradeView?) -> String {
        guard let upgrade, let status = snapshot.status else { return "" }
        return "\(upgrade.program) · \(Self.clock(Double(WallClock.now()) / 1e9 - status.age.seconds)) UTC"
    }

    // MARK: Next step

    private var verdict: (title: String, kind: String, sign: String) {
        guard let status = snapshot.status else { return ("No answer", "critical", "■") }
        return status.problems.isEmpty ? ("Healthy", "notice", "●") : ("Needs attention", "warning", "▲")
    }

    private var findings: String {
        let (title, kind, sign) = verdict
        guard let status = snapshot.status else { return Self.list([(kind, "\(sign) \(title)", snapshot.failure)]) }
        // The first problem is also what the next step names.
        return Self.list(
            [(kind, "\(sign) \(title): next step", status.summary.nextStep)]
                + status.problems.map { (kind, "\(sign) problem", $0) }
        )
    }

    private static func list(_ items: [(kind: String, heading: String, text: String)]) -> String {
        let rows = items.map {
            """
            <li class=\"\($0.kind)\"><h3><span class=\"severity\">\($0.heading)</span> \
            \(PageText.html($0.text))</h3></li>
            """
        }
        return "<h2>Next safe step</h2><ol>\(rows.joined())</ol>"
    }

    // MARK: Nodes

    private func nodes(_ upgrade: UpgradeView) -> String {
        var text =
            """
            <h2>Nodes</h2><p class=\"legend\">\(PageText.html(upgrade.progress))</p><table \
            class=\"sides\"><thead><tr><th scope=\"col\">Node</th>
            """
        for side in upgrade.sides {
            let votes = side.votes.isHealthy ? "<small>" : "<small class=\"bad\">▲ "
            text += "<th scope=\"col\">\(PageText.html(side.name))\(votes)\(side.votes.text)</small></th>"
        }
        text += "</tr></thead><tbody>"
        for (name, places) in upgrade.nodes {
            text += "<tr><th scope=\"row\">\(PageText.html(name))</th>"
            for place in places {
                switch place {
                case .home(let what): text += "<td><span class=\"home\">\(PageText.html(what))</span></td>"
                case .standIn(let what): text += "<td><span class=\"stand-in\">\(PageText.html(what))</span></td>"
                case .gone(let what): text += "<td><span class=\"gone\">✕ \(PageText.html(what))</span></td>"
                case .nothing: text += "<td></td>"
                }
            }
            text += "</tr>"
        }
        return text + "</tbody></table>"
    }

    // MARK: Events

    private var events: String {
        let events = snapshot.status?.summary.events ?? []
        guard !events.isEmpty else { return "" }
        let rows = events.suffix(Self.eventLimit).reversed().map { event in
            let begin = event.kind == StatusEvent.Kind.alarm.rawValue ? "<td class=\"bad\">▲ " : "<td>"
            return "<tr><td>\(Self.clock(event.time))</td>\(begin)\(PageText.html(event.text))</td></tr>"
        }
        return """
            <h2>Recent events</h2><table><thead><tr><th scope="col">UTC</th><th scope="col">Event</th></tr></thead>\
            <tbody>\(rows.joined())</tbody></table>
            """
    }

    /// The time of day in UTC of `seconds` since 1970.
    private static func clock(_ seconds: Double) -> String {
        // The time comes from another process, and may have any value.
        let second = Int(exactly: seconds.rounded(.down)).map { (($0 % 86_400) + 86_400) % 86_400 } ?? 0
        return [second / 3600, second / 60 % 60, second % 60].map { $0 < 10 ? "0\($0)" : "\($0)" }.joined(
            separator: ":"
        )
    }
}
