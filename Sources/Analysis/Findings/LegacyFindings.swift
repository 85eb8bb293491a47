import CmanWire
import Dissection
import Reporting

/// What happened to a cluster with legacy cman.
struct LegacyFindings {
    let analysis: CaptureAnalysis
    let wording: Wording

    func findings() -> [Incident] {
        let split = analysis.legacy.split
        return analysis.legacy.departures.filter { !isAcross(split, $0) }.map { finding($0) }
            + [split.map { finding($0) }, repetitions(), dissent(), elections()].compactMap { $0 }
    }

    /// Whether the two parts of a broken cluster explain why a node was declared dead.
    private func isAcross(_ split: LegacyWatch.Split?, _ departure: LegacyWatch.Departure) -> Bool {
        guard let split else { return false }
        return split.first.contains(departure.node) != split.first.contains(departure.by)
            && split.second.contains(departure.node) != split.second.contains(departure.by)
    }

    private func finding(_ split: LegacyWatch.Split) -> Incident {
        let deaths = analysis.legacy.departures.filter { isAcross(split, $0) }
        let sides = [split.first, split.second].sorted { ($1.count, $0[0]) < ($0.count, $1[0]) }
        return Incident(
            .critical,
            "cluster-split",
            at: deaths.first?.moment.time ?? split.moment.time,
            "the cluster broke in two: \(wording.set(sides[0])) and \(wording.set(sides[1])) took each other for dead, and both went on",
            details: deaths.prefix(8).map {
                "\(wording.node($0.by)) declared \(wording.node($0.node)) dead in frame \($0.moment.frame) (NODEDOWN, "
                    + "\(CmanLeave.name(ofReason: $0.reason)))"
            },
            frames: deaths.prefix(8).map(\.moment.frame) + [split.moment.frame],
            advice: "look at the network between the two parts (switch, VLAN, firewall); then restart cman on the nodes of one part, which "
                + "do not come back by themselves",
            weight: 1000
        )
    }

    private func finding(_ departure: LegacyWatch.Departure) -> Incident {
        let name = wording.node(departure.node)
        let reason = CmanLeave.name(ofReason: departure.reason)
        guard departure.by != departure.node else {
            return Incident(
                .notice,
                "node-left",
                at: departure.moment.time,
                "\(name) left in an orderly way (LEAVE, \(reason))",
                frames: [departure.moment.frame],
                advice: "nothing, if somebody stopped cman there"
            )
        }
        let last = departure.lastPacket
        let silence = last.map { departure.moment.time - $0.time }
        var details = last.map { ["its last packet before was frame \($0.frame), \(Wording.duration(silence ?? 0)) earlier"] } ?? []
        if let comeback = departure.comeback { details.append("it sent again from frame \(comeback.frame) on") }
        // A member that is heard says HELLO every five seconds.
        let wasHeard = silence.map { $0 < 5 * Span.second } ?? false
        return Incident(
            .critical,
            "node-lost",
            at: (last ?? departure.moment).time,
            "\(wording.node(departure.by)) declared \(name) dead (NODEDOWN, \(reason))" + (wasHeard ? ", though it was sending" : ""),
            details: details,
            frames: [last?.frame, departure.moment.frame, departure.comeback?.frame],
            advice: wasHeard
                ? "look at the network between them: its packets got as far as where this was recorded; it did not acknowledge in time"
                : "look whether the host runs and is reachable, and into its log at that time",
            weight: Double(silence ?? 0) / 1e9
        )
    }

    private func repetitions() -> Incident? {
        let pairs = analysis.legacy.repetitions.sorted { ($0.value.count, $1.key.sender) > ($1.value.count, $0.key.sender) }
        guard let first = pairs.map(\.value.first).min(by: { $0.frame < $1.frame }) else { return nil }
        let count = pairs.reduce(0) { $0 + $1.value.count }
        let list = pairs.prefix(6).map { pair, counts in
            "\(wording.node(pair.sender)) to \(pair.receiver == 0 ? "all" : wording.node(pair.receiver)): \(counts.count)"
        }
        return Incident(
            .warning,
            "unacknowledged",
            at: first.time,
            "\(count) messages were sent again because an acknowledgement was missing",
            details: ["by way: " + list.joined(separator: ", ")],
            frames: pairs.prefix(4).flatMap { [$0.value.first.frame, $0.value.last.frame] },
            advice: "look for packet loss towards the receivers; cman declares a node dead that does not acknowledge several times",
            weight: Double(count)
        )
    }

    private func dissent() -> Incident? {
        guard let first = analysis.legacy.dissents.first else { return nil }
        return Incident(
            .critical,
            "dissent",
            at: first.moment.time,
            "\(wording.node(first.node)) did not see the members as the master did (VIEWACK)",
            frames: analysis.legacy.dissents.prefix(8).map(\.moment.frame),
            advice: "restart cman on that node: its view and the others' do not come together by themselves"
        )
    }

    /// Transitions for want of a master.
    private func elections() -> Incident? {
        let elections = analysis.legacy.elections.filter {
            $0.reason == CmanTransitionReason.newMaster.rawValue || $0.reason == CmanTransitionReason.deadMaster.rawValue
        }
        guard let first = elections.first else { return nil }
        return Incident(
            .notice,
            "election",
            at: first.moment.time,
            "the master of a transition changed \(elections.count) times; the last one is \(wording.node(elections.last?.master ?? 0))",
            frames: elections.prefix(8).map(\.moment.frame),
            advice: "nothing: this is how cman goes on when a master dies or gives up"
        )
    }
}
