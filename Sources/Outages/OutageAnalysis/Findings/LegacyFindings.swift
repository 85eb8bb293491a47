import Dissection
import OutageCauses
import OutageLedger
import OutageViews
import Reporting
import WireFormat

/// Words what happened to a cluster with kernel cman. The causes are in LegacyRules.swift.
struct LegacyFindings {
    let analysis: CaptureAnalysis
    let roster: Roster
    let wording: Wording

    private var writer: ChainWriter { ChainWriter(roster: roster, wording: wording) }
    private static let examples = 8

    /// Its departures and splits are in the ledger.
    func findings() -> [Incident] {
        refusals() + crashes() + stuckTransitions() + [repetitions(), dissent(), elections()].compactMap { $0 }
    }

    func refusals() -> [Incident] {
        let waiting = analysis.legacy.applications.map { (address: $0.key, application: $0.value) }
        return (analysis.legacy.refusals.all + waiting).compactMap { address, application in
            guard let rule = ChainRules.applications.row(for: application) else { return nil }
            return writer.incident(
                rule,
                of: [analysis.nodes[address].map(Host.node) ?? .address(address)],
                at: application.requests.first,
                [.peer: "\(Wording.text(application.name)) (\(address))", .count: "\(application.requests.count)"],
                details: ["it asked with config version \(application.configVersion)"],
                frames: [(application.refusal ?? application.requests.last).frame]
            )
        }
    }

    func crashes() -> [Incident] {
        Dictionary(grouping: analysis.legacy.strayVotes.crashes, by: \.value.sent).values.compactMap { crashes in
            guard let first = crashes.map(\.value).min(by: { $0.received.frame < $1.received.frame }),
                let rule = ChainRules.strayVotes.row(for: first)
            else { return nil }
            return writer.incident(
                rule,
                of: crashes.map(\.key).sorted().map(Host.node),
                at: first.received,
                [.peer: wording.node(first.sender)],
                details: ["the kernel log of each has an oops in do_process_reconfig, unless its cman has been fixed"],
                frames: [first.sent.frame] + crashes.map(\.value.received.frame)
            )
        }
    }

    func stuckTransitions() -> [Incident] {
        analysis.legacy.transitions.all.compactMap { transition in
            let duration = (transition.end ?? analysis.recording.last ?? transition.begin).time - transition.begin.time
            guard let rule = ChainRules.transitions.row(for: (duration, transition.end != nil)) else { return nil }
            return writer.incident(
                rule,
                of: [.node(transition.master)],
                at: transition.begin,
                [.duration: Wording.duration(duration)],
                details: ["the cluster's services are blocked during a transition"],
                frames: [transition.end?.frame]
            )
        }
    }

    private func repetitions() -> Incident? {
        let pairs = analysis.legacy.repetitions.sorted {
            ($0.value.count, $1.key.sender, $1.key.receiver) > ($1.value.count, $0.key.sender, $0.key.receiver)
        }
        let count = pairs.reduce(0) { $0 + $1.value.count }
        guard let first = pairs.map(\.value.first).min(by: { $0.frame < $1.frame }),
            let rule = ChainRules.repetitions.row(for: (count, analysis.legacy.departures))
        else { return nil }
        let list = pairs.prefix(6).map { pair, counts in
            "\(wording.node(pair.sender)) to \(pair.receiver == 0 ? "all" : wording.node(pair.receiver)): "
                + "\(counts.count)"
        }.joined(separator: ", ")
        let frames = pairs.prefix(4).flatMap { [$0.value.first.frame, $0.value.last.frame] }
        return writer.incident(rule, of: [], at: first, [.count: "\(count)"], details: [list], frames: frames)
    }

    private func dissent() -> Incident? {
        let dissents = analysis.legacy.dissents.prefix(Self.examples)
        guard let (node, moment) = dissents.first, let rule = ChainRules.dissents.row(for: node) else { return nil }
        return writer.incident(rule, of: [.node(node)], at: moment, [:], frames: dissents.map(\.moment.frame))
    }

    private func elections() -> Incident? {
        let elections = analysis.legacy.elections.filter { ChainRules.elections.row(for: $0) != nil }
        guard let last = elections.last, let rule = ChainRules.elections.row(for: last) else { return nil }
        let values: [ChainWriter.Blank: String?] = [.count: "\(elections.count)", .peer: wording.node(last.master)]
        let frames = elections.prefix(Self.examples).map(\.moment.frame)
        return writer.incident(rule, of: [], at: elections[0].moment, values, frames: frames)
    }
}
