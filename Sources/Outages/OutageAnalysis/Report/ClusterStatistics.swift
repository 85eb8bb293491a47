import Dissection
import OutageLedger
import OutageViews
import Reporting

/// Tables of cluster activity (`-z ring`, `-z links`, `-z members`), as opposed to those that count packets.
public struct ClusterStatistics: PacketStatistics {
    /// The available tables, by their names on the command line.
    public enum Kind: String, CaseIterable, Sendable {
        /// The token and the messages of each node.
        case ring
        /// Pings of knet and their answers.
        case links
        /// The membership over time.
        case members

        /// Whether the table can be broken down by interval.
        public var hasIntervals: Bool { self != .members }
    }

    /// Cumulative counters.
    private struct Totals {
        var tokens = 0
        var rotations = 0
        var rotationTime: Int64 = 0
        var repetitions = 0
        var messages = 0
        var bytes = 0
        var retransmissions = 0
        var links: [LinkWatch.Link: (pings: Int, pongs: Int, time: Int64)] = [:]
    }

    private let kind: Kind
    private let interval: Int64?
    private var analysis: CaptureAnalysis
    private var start: Int64 = 0
    private var end = Int64.max
    private var before = Totals()
    private var table: TextTable
    private var rows = 0
    private static let rowLimit = 100_000

    /// With an `interval` in nanoseconds, the table has one line for each elapsed interval. `inputs` and
    /// `clockOffsets` are those of `CaptureAnalysis`.
    public init(_ kind: Kind, interval: Int64? = nil, inputs: [String] = [""], clockOffsets: [Int64?] = []) {
        analysis = CaptureAnalysis(inputs: inputs, clockOffsets: clockOffsets).withoutEvidence
        self.kind = kind
        self.interval = interval
        table =
            kind == .links
            ? TextTable(["from", "pings", "pongs", "mean ms"], numbers: [0, 1, 2, 3])
            : TextTable(
                [
                    "from", "tokens", "rotation ms", "longest held ms", "by node", "frame", "sent again", "messages",
                    "bytes", "sent again",
                ],
                numbers: Set(0..<10)
            )
    }

    public var interest: Interest { CaptureAnalysis.interest.subtracting(.payloads) }

    public mutating func count(_ packet: Dissection) {
        if let interval {
            if end == .max {
                start = packet.time - packet.relativeTime
                end = start + interval
            }
            while packet.time >= end, rows < Self.rowLimit { endInterval(interval) }
        }
        analysis.process(packet)
    }

    private mutating func endInterval(_ interval: Int64) {
        let now = totals
        let from = Wording.decimal(Double(end - interval - start) / 1e9, digits: 3)
        func mean(_ time: Int64, _ count: Int) -> String {
            count == 0 ? "" : Wording.decimal(Double(time) / Double(count) / 1e6, digits: 3)
        }
        if kind == .links {
            let roster = Roster(analysis)
            var (pings, pongs, trips, time) = (0, 0, 0, Int64(0))
            for link in analysis.linkViews(roster).values {
                guard let current = now.links[link] else { continue }
                let former = before.links[link] ?? (0, 0, 0)
                pings += current.pings - former.pings
                pongs += current.pongs - former.pongs
                guard roster.showsRoundTrip(link) else { continue }
                trips += current.pongs - former.pongs
                time &+= current.time &- former.time
            }
            table.add([from, "\(pings)", "\(pongs)", mean(time, trips)])
        } else {
            let holds = analysis.removeLongestHolds()
            let views = holds.isEmpty ? [] : analysis.holdViews(Roster(analysis))
            let longest = holds.filter { views.contains($0.key) }
                .map { (duration: $0.value.duration, node: $0.key.node, frame: $0.value.frame) }.max { $0 < $1 }
            table.add([
                from, "\(now.tokens - before.tokens)",
                mean(now.rotationTime - before.rotationTime, now.rotations - before.rotations),
                longest.map { mean($0.duration, 1) } ?? "", longest.map { "\($0.node)" } ?? "",
                longest.map { "\($0.frame)" } ?? "",
                "\(now.repetitions - before.repetitions)", "\(now.messages - before.messages)",
                "\(now.bytes - before.bytes)",
                "\(now.retransmissions - before.retransmissions)",
            ])
        }
        before = now
        end += interval
        rows += 1
    }

    private var totals: Totals {
        var totals = Totals()
        totals.tokens = analysis.tokens.count
        totals.rotations = analysis.tokens.rotation.count
        totals.rotationTime = analysis.tokens.rotation.total
        for passes in analysis.tokens.passes.values { totals.repetitions += passes.repetitions }
        for sender in analysis.messages.senders.values {
            totals.messages += sender.messages
            totals.bytes += sender.bytes
        }
        totals.retransmissions = analysis.messages.retransmissions
        totals.links = analysis.links.links.filter { $0.value.number != nil }.mapValues {
            ($0.pings, $0.pongs, $0.total)
        }
        return totals
    }

    public func append(to text: inout TextBuffer) {
        if let interval {
            var last = self
            if last.end != .max, last.rows < Self.rowLimit { last.endInterval(interval) }
            text.append(kind == .links ? "Links of knet" : "Token and messages")
            text.append(", every \(Wording.duration(interval)), in seconds since the first frame\n")
            text.append(last.table.text)
            if last.rows >= Self.rowLimit { text.append("and more intervals, for which the table has no room\n") }
            return appendKeyAdvice(to: &text)
        }
        let report = analysis.report()
        var table = TextBuffer()
        switch kind {
        case .ring: report.nodesTable?.append(to: &table)
        case .links: for each in [report.linksTable, report.placesTable] { each?.append(to: &table) }
        case .members: report.membersTable(withLoggedIDs: false)?.append(to: &table)
        }
        if !table.bytes.isEmpty {
            // Tables of a report have an empty line before them.
            text.append(String(decoding: table.bytes.dropFirst(), as: UTF8.self))
        } else if analysis.recording.encrypted == 0 {
            text.append("There is no \(kind == .links ? "ping of knet" : "ring") in these packets\n")
        }
        appendKeyAdvice(to: &text)
    }

    private func appendKeyAdvice(to text: inout TextBuffer) {
        let count = analysis.recording.encrypted
        guard count > 0 else { return }
        text.append("\(count) packets are encrypted, and no key fits; pass the cluster's key with --key\n")
    }
}
