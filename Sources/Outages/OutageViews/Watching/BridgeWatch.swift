import Captures
import Crossing
import Dissection
import OutageLedger

/// Follows both sides of a bridge with the crossing check, and keeps what findings and the page need of its results.
package final class BridgeWatch {
    /// Messages of one node and port that followed each other with the same outcome, or a single change.
    package struct Run {
        package var first: Passage
        package var last: Passage
        package var count = 1

        package var begin: Moment { Moment(first.mark) }
        package var end: Moment { Moment(last.mark) }
    }

    private struct RunKey: Hashable {
        var node: UInt32
        var side: Side
        var port: UInt8
        var outcome: Passage.Outcome
    }

    package let check: CrossingCheck
    /// In the order of their first packets.
    package private(set) var members = Bounded<Member>()
    /// What was lost, or crossed wrongly.
    package private(set) var runs: [Run] = []
    package private(set) var omittedRuns = 0
    /// Messages that crossed, thinned out evenly.
    package private(set) var samples: [Passage] = []
    package private(set) var presence = PresenceWatch()
    package private(set) var ignored = IgnoredMessages()
    /// When another process of the bridge took over the legacy proxies, which stayed members.
    package private(set) var resumptions = Bounded<Period>()

    private var openRuns: [RunKey: Int] = [:]
    private var lastSamples: [UInt32: Int64] = [:]
    private var sampleSpacing = 100 * Span.millisecond
    private var isFinished = false

    private static let runLimit = 10_000
    private static let sampleLimit = 2000
    /// Losses that lie further apart are separate runs.
    private static let runPause = 10 * Span.second

    package init(_ description: BridgeDescription = BridgeDescription(), clockOffsets: [Int64?]) {
        check = CrossingCheck(description, clockOffsets: clockOffsets)
        check.onResumption = { [unowned self] in resumptions.note(Moment($0), pause: Span.second) }
        check.onMember = { [unowned self] in members.append($0) }
        check.onPassage = { [unowned self] in record($0) }
    }

    package func process(_ packet: Dissection, frame: CapturedPacket?) {
        check.process(packet)
        guard check.isBridged else { return }
        presence.process(packet, from: check.sender, frame: frame)
        ignored.process(packet, from: check.sender)
    }

    /// Nil unless the capture has a bridge. No packet may follow.
    package var result: BridgeWatch? {
        guard check.isBridged else { return nil }
        if !isFinished {
            isFinished = true
            check.finish()
            presence.finish()
        }
        return self
    }

    private func record(_ passage: Passage) {
        let time = Moment(passage.mark).time
        guard passage.outcome.isFault || passage.outcome == .lostInGap else {
            if passage.outcome == .crossed, passage.subject.isMessage { sample(passage, at: time) }
            return
        }
        var key: RunKey?
        if case .message(let port, _, _) = passage.subject {
            key = RunKey(node: passage.node, side: passage.side, port: port, outcome: passage.outcome)
        }
        if let index = key.flatMap({ openRuns[$0] }), time - runs[index].end.time < Self.runPause,
            runs[index].last.announcement == passage.announcement
        {
            runs[index].last = passage
            runs[index].count += 1
        } else if runs.count < Self.runLimit {
            if let key { openRuns[key] = runs.count }
            runs.append(Run(first: passage, last: passage))
        } else {
            omittedRuns += 1
        }
    }

    private func sample(_ passage: Passage, at time: Int64) {
        guard lastSamples[passage.node].map({ time - $0 >= sampleSpacing }) ?? true else { return }
        lastSamples[passage.node] = time
        samples.append(passage)
        guard samples.count == Self.sampleLimit else { return }
        sampleSpacing = min(sampleSpacing * 2, 86_400 * Span.second)
        var counts: [UInt32: Int] = [:]
        samples.removeAll {
            counts[$0.node, default: 0] += 1
            return counts[$0.node, default: 0].isMultiple(of: 2)
        }
    }
}

extension Moment {
    package init(_ mark: Mark?) { self.init(time: mark?.time ?? 0, frame: mark?.frame ?? 0) }
}
