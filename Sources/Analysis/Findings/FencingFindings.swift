import Reporting

/// Who was fenced, who asked for it, and why.
struct FencingFindings {
    let analysis: CaptureAnalysis
    let wording: Wording

    func findings() -> [Incident] { analysis.fencing.attempts.map { finding($0) } + analysis.fencing.reports.map { finding($0) } }

    /// fenced asks nobody: it fences whoever leaves the fence domain without saying so, and what an administrator names.
    private func finding(_ report: FencingWatch.Report) -> Incident {
        let departure = departure(of: report.target, before: report.moment)
        let device = report.device.isEmpty ? "" : " with the device \(Wording.text(report.device))"
        return Incident(
            .warning,
            "node-fenced",
            at: report.moment.time,
            "\(wording.node(report.target)) was fenced by \(wording.node(report.by))\(device)",
            details: departure.map { [Self.departed($0, before: report.moment)] } ?? [],
            frames: [departure.map { $0.gathering?.frame ?? $0.moment.frame }, report.moment.frame],
            advice: departure == nil
                ? "look into the log of fenced on \(wording.node(report.by)): the node was a member, so somebody wanted it"
                : "look at the finding that tells how it left: that is why"
        )
    }

    private func finding(_ attempt: FencingWatch.Attempt) -> Incident {
        let target = name(attempt.target)
        let action = Wording.text(attempt.action)
        let departure = analysis.fencing.nodes[attempt.target].flatMap { self.departure(of: $0, before: attempt.moment) }
        let frames = [departure.map { $0.gathering?.frame ?? $0.moment.frame }, attempt.moment.frame]
        guard attempt.hasSucceeded else {
            return Incident(
                .critical,
                "fencing-failed",
                at: attempt.moment.time,
                "\(target) could not be fenced (\(action))",
                details: [request(attempt)],
                frames: frames,
                advice: "test the fencing device of that node: until it works, Pacemaker starts nothing elsewhere that may still run there"
            )
        }
        var details = [request(attempt)]
        if let departure { details.append(Self.departed(departure, before: attempt.moment)) }
        return Incident(
            .warning,
            "node-fenced",
            at: attempt.moment.time,
            "\(target) was fenced (\(action)) by \(name(attempt.executor))",
            details: details,
            frames: frames,
            advice: departure == nil
                ? "look into Pacemaker's log of \(name(attempt.origin)): the node was a member, so a resource did not stop there, or somebody wanted it"
                : "look at the finding that tells how it left: that is why"
        )
    }

    private func request(_ attempt: FencingWatch.Attempt) -> String {
        "\(Wording.text(attempt.client)) on \(name(attempt.origin)) asked for it"
    }

    /// `node 2 (alpha)`, or just the name where the packets do not tell the id.
    private func name(_ name: [UInt8]) -> String {
        guard !name.isEmpty else { return "somebody" }
        let text = Wording.text(name)
        return analysis.fencing.nodes[name].map { "\(wording.node($0)) (\(text))" } ?? text
    }

    private static func departed(_ departure: MembershipWatch.Change, before moment: Moment) -> String {
        "it had left ring \(departure.previous.map { "\($0)" } ?? "of the others"), "
            + "\(Wording.duration(moment.time - departure.moment.time)) before"
    }

    /// The last change before `moment` in which `node` left the ring and did not come back.
    private func departure(of node: UInt32, before moment: Moment) -> MembershipWatch.Change? {
        let last = analysis.membership.changes.last { change in
            change.moment.time < moment.time && (change.joined.contains(node) || change.departures.contains { $0.node == node })
        }
        return last.flatMap { $0.joined.contains(node) ? nil : $0 }
    }
}
