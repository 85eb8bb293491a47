import Crossing
import OutageCauses
import OutageLedger
import OutageViews
import Reporting

/// Draws the legacy side above the bridge and the ring below it, over time. A message is an arrow from its sender to
/// its proxy, and one that did not cross stops at the bridge. The picture needs no script.
struct BridgePicture {
    private let history: BridgeHistory
    private let start: Int64
    private let duration: Double
    private let nodes: [UInt32]

    private static let width = 1100.0
    private static let left = 150.0
    private static let right = 20.0
    private static let row = 24.0
    private static let bar = 14.0
    private static let bridgeHeight = 56.0
    private static let axisHeight = 26.0
    /// The least distance between the arrows of messages that crossed.
    private static let arrowSpacing = 11.0
    private static let tickLimit = 10.0
    private static let nodeLimit = 32
    /// Of bars and of losses, so that a browser can open the page for any capture.
    private static let shapeLimit = 2000

    init(_ history: BridgeHistory, from start: Int64, to end: Int64) {
        self.history = history
        self.start = start
        duration = Double(max(end - start, Span.millisecond))
        nodes = Array(history.byNode.keys.sorted().prefix(Self.nodeLimit))
    }

    private var bridgeTop: Double { Self.row * Double(nodes.count + 1) }
    private var bridgeBottom: Double { bridgeTop + Self.bridgeHeight }
    private var bottom: Double { bridgeBottom + Self.row * Double(nodes.count + 1) }

    var html: String {
        let isCut =
            history.byNode.count > nodes.count
            || max(history.watch.members.all.count, history.watch.runs.count) > Self.shapeLimit
        return """
            <section id="bridge"><h2>Across the bridge</h2>
            <div class="chart"><svg viewBox="0 0 \(Int(Self.width)) \(Int(bottom + Self.axisHeight))" role="img" \
            aria-label="The legacy side, the bridge and the ring over time">
            \((frame + outages + members + crossings + losses).joined(separator: "\n"))
            </svg></div>
            <p class="legend">A filled bar is a native member, an outlined one a proxy, and a dotted one either. The \
            bridge is shaded where it did not work. Thin arrows are some of the messages that crossed. A thick line \
            with ✕ is a message that stopped at the bridge, with their number if there were several; it is dashed \
            if the gap was announced. ! marks one that crossed wrongly. Point at a shape for its frames.\
            \(isCut ? " Only the first nodes and events are drawn." : "")</p>
            </section>

            """
    }

    // MARK: Positions

    private func x(_ time: Int64) -> Double {
        Self.left + min(max(Double(time - start) / duration, 0), 1) * (Self.width - Self.left - Self.right)
    }

    /// The middle of a node's row.
    private func y(_ node: UInt32, _ side: Side) -> Double? {
        nodes.firstIndex(of: node).map { Self.row * (Double($0) + 0.5) + (side == .legacy ? Self.row : bridgeBottom) }
    }

    /// The nanoseconds between the labels of the axis: 1, 2 or 5 times a power of ten.
    private var tickStep: Double {
        var power = Double(Span.millisecond)
        while 5 * power * Self.tickLimit < duration { power *= 10 }
        return [power, 2 * power].first { $0 * Self.tickLimit >= duration } ?? 5 * power
    }

    private static func number(_ value: Double) -> String { Wording.decimal(value, digits: 1) }

    private static func shape(
        _ name: String,
        _ style: String,
        _ place: KeyValuePairs<String, Double>,
        _ content: String
    )
        -> String
    {
        let attributes = place.map { " \($0.key)=\"\(number($0.value))\"" }.joined()
        let text = PageText.html(content)
        let inside = name == "text" || text.isEmpty ? text : "<title>\(text)</title>"
        return "<\(name) class=\"\(style)\"\(attributes)>\(inside)</\(name)>"
    }

    // MARK: Shapes

    private var frame: [String] {
        let span = Self.width - Self.left - Self.right
        var shapes = [
            Self.shape("rect", "band", ["x": 0, "y": bridgeTop, "width": Self.width, "height": Self.bridgeHeight], ""),
            Self.shape("text", "zone", ["x": 4, "y": Self.row - 8], "legacy side"),
            Self.shape("text", "zone", ["x": 4, "y": bridgeTop + Self.bridgeHeight / 2 + 4], "bridge"),
            Self.shape("text", "zone", ["x": 4, "y": bottom - 6], "ring"),
        ]
        for side in Side.allCases {
            for node in nodes {
                guard let y = y(node, side) else { continue }
                shapes.append(Self.shape("text", "faint", ["x": 24, "y": y + 4], "node \(node)"))
                shapes.append(
                    Self.shape("line", "lane", ["x1": Self.left, "y1": y, "x2": Self.left + span, "y2": y], "")
                )
            }
        }
        let step = tickStep
        for offset in stride(from: 0, to: duration - step / 2, by: step) {
            let x = Self.left + offset / duration * span
            let label = Wording.decimal(offset / 1e9, digits: step < 1e9 ? 3 : 0) + " s"
            shapes.append(
                Self.shape("line", "grid", ["x1": x, "y1": bottom - Self.row, "x2": x, "y2": bottom + 16], "")
            )
            shapes.append(Self.shape("text", "faint", ["x": x + 4, "y": bottom + 14], label))
        }
        return shapes
    }

    private var outages: [String] {
        history.outages.prefix(Self.shapeLimit).map { outage in
            let begin = x(outage.begin.time)
            let end = outage.recovery.map { x($0.time) } ?? Self.width - Self.right
            let what = outage.kind == .handedOver ? "handed over" : "did not work"
            return Self.shape(
                "rect",
                "stall",
                ["x": begin, "y": bridgeTop, "width": max(end - begin, 3), "height": Self.bridgeHeight],
                "the bridge \(what), from frame \(outage.begin.frame) on"
            )
        }
    }

    private var members: [String] {
        history.watch.members.all.prefix(Self.shapeLimit).compactMap { member in
            guard let y = y(member.node, member.side) else { return nil }
            let begin = x(Moment(member.start).time)
            // A member that fell silent was gone before anybody noticed.
            let end = member.isPresent ? Self.width - Self.right : x(Moment(member.lastHeard).time)
            let ending = member.end.map { "; \($0.how.rawValue) in frame \($0.mark.frame)" } ?? ""
            return Self.shape(
                "rect",
                member.role.rawValue,
                ["x": begin, "y": y - Self.bar / 2, "width": max(end - begin, 2), "height": Self.bar],
                "node \(member.node), \(member.role.rawValue), from frame \(member.start.frame)\(ending)"
            )
        }
    }

    private var crossings: [String] {
        var shapes: [String] = []
        var last = -Double.infinity
        var lastNode: UInt32?
        for passage in history.watch.samples.sorted(by: { Moment($0.mark).frame < Moment($1.mark).frame }) {
            let from = x(Moment(passage.original).time)
            // The senders take turns, unless only one is sending.
            guard from - last >= Self.arrowSpacing * (passage.node == lastNode ? 2 : 1),
                let top = y(passage.node, passage.side), let target = y(passage.node, passage.side.other)
            else { continue }
            last = from
            lastNode = passage.node
            let to = x(Moment(passage.copy).time)
            shapes.append(Self.shape("line", "crossed", ["x1": from, "y1": top, "x2": to, "y2": target], passage.text))
            let head = passage.side == .legacy ? "▼" : "▲"
            shapes.append(Self.shape("text", "head", ["x": to, "y": target + 3], head))
        }
        return shapes
    }

    private var losses: [String] {
        history.watch.runs.prefix(Self.shapeLimit).flatMap { run -> [String] in
            let passage = run.first
            guard let top = y(passage.node, passage.side) else { return [] }
            let x = x(run.begin.time)
            // Each direction has its half of the bridge.
            let stop = passage.side == .legacy ? bridgeTop + 16 : bridgeBottom - 16
            let isLost = passage.outcome == .lost || passage.outcome == .lostInGap
            let title = passage.text + (run.count > 1 ? "; \(run.count - 1) more until frame \(run.end.frame)" : "")
            let style = passage.outcome.isFault ? "fault" : "fault announced"
            var shapes = [
                Self.shape("line", style, ["x1": x, "y1": top, "x2": x, "y2": stop], title),
                Self.shape("text", "stop", ["x": x, "y": stop + 5], isLost ? "✕" : "!"),
            ]
            guard run.count > 1 else { return shapes }
            let end = self.x(run.end.time)
            shapes.append(Self.shape("line", style, ["x1": x, "y1": stop, "x2": end, "y2": stop], title))
            // Senders that lose messages at the same time would print their numbers on each other.
            return shapes + [Self.shape("text", "count", ["x": x + 5, "y": top + 4], "\(run.count)")]
        }
    }
}
