import Captures
import Reporting
import WireFormat

/// What is wrong between nodes: links without answers, errors of ICMP, two hosts with one id, and losses between recorded places.
struct LinkFindings {
    let analysis: CaptureAnalysis
    let wording: Wording

    func findings() -> [Incident] { silentLinks() + complaints() + conflicts() + losses() }

    private func silentLinks() -> [Incident] {
        analysis.links.links.compactMap { link, counts in
            let silences = counts.allSilences
            guard let worst = silences.max(by: { $0.last.time - $0.first.time < $1.last.time - $1.first.time }) else { return nil }
            let receiver = (counts.answerer ?? analysis.nodes[link.to]).map { wording.node($0) } ?? link.to.description
            let duration = (worst.end ?? worst.last).time - worst.first.time
            let isExpected = (counts.answerer ?? analysis.nodes[link.to]).map { isDown($0, at: worst.first) } ?? true
            return Incident(
                isExpected ? .notice : .warning,
                isExpected ? "link-waits" : "link-down",
                at: worst.first.time,
                "link \(link.number) from \(wording.node(link.from)) to \(receiver): \(worst.pings) pings in a row had no answer, for "
                    + Wording.duration(duration),
                details: [
                    counts.pongs == 0 ? "no ping of this direction was ever answered" : nil,
                    isExpected ? "\(receiver) was not up then, as far as these packets tell" : nil,
                ].compactMap { $0 },
                frames: [worst.first.frame, worst.last.frame, worst.end?.frame],
                advice: "compare with the other direction: when that has answers, one way is closed (firewall, routing, a wrong address)",
                weight: Double(duration) / 1e9
            )
        }
    }

    /// Whether a node had not sent anything yet, or had said that it goes.
    private func isDown(_ node: UInt32, at moment: Moment) -> Bool {
        guard let activity = analysis.nodes.activities[node], activity.first.time <= moment.time else { return true }
        return analysis.membership.changes.contains { change in
            change.departures.contains { departure in
                departure.node == node && departure.leave.map { abs($0.time - moment.time) < 5 * Span.second } == true
            }
        }
    }

    private func complaints() -> [Incident] {
        let ports = ClusterPorts.totem
        return analysis.links.complaints.compactMap { complaint, counts in
            guard ports.contains(complaint.port) || complaint.port == ClusterPorts.cman || analysis.nodes[complaint.destination] != nil
            else {
                return nil
            }
            let way = "\(complaint.source) to \(complaint.destination):\(complaint.port)"
            let (severity, kind, what, advice): (Finding.Severity, String, String, String) =
                switch complaint.failure {
                case .prohibited:
                    (
                        .critical, "firewall-closed", "a firewall refuses cluster packets from \(way)",
                        "open UDP port \(complaint.port) on \(complaint.reporter) (firewalld: service high-availability)"
                    )
                case .portUnreachable:
                    (
                        .warning, "nobody-listens", "nobody listens where cluster packets from \(way) arrive",
                        "start the cluster daemon on \(complaint.destination), or compare the ports of both configurations"
                    )
                case .tooBig:
                    (
                        .critical, "packets-too-big",
                        "packets from \(way) are too big for the way"
                            + (counts.pathMTU.map { ", which takes \($0) bytes" } ?? ""),
                        "set `netmtu` below that, or mend the MTU of the way"
                    )
                case .unreachable:
                    (
                        .warning, "host-unreachable", "cluster packets from \(way) find no way there",
                        "look whether \(complaint.destination) is up, and at the routes of \(complaint.reporter)"
                    )
                case .timeExceeded, .parameterProblem:
                    (.warning, "packets-refused", "cluster packets from \(way) do not arrive", "look at the routes and at lost fragments")
                }
            return Incident(
                severity,
                kind,
                at: counts.first.time,
                what,
                details: ["\(complaint.reporter) says so \(counts.count) times"],
                frames: [counts.first.frame, counts.last.frame],
                advice: advice,
                // Somebody says what is wrong: that goes before everything that follows from it.
                weight: Double(counts.count) + (severity == .critical ? 1000 : 0)
            )
        }
    }

    private func conflicts() -> [Incident] {
        analysis.identities.conflicts.values.compactMap { conflict in
            // Once is a node that moved to another address.
            guard conflict.turns >= 3 else { return nil }
            return Incident(
                .critical,
                "duplicate-node-id",
                at: conflict.begin.time,
                "\(conflict.first) and \(conflict.second) both say that they are \(wording.node(conflict.node))",
                details: ["their packets took turns \(conflict.turns) times"],
                frames: [conflict.begin.frame, conflict.last.frame],
                advice: "give each host a `nodeid` of its own in corosync.conf, and start corosync again on the one that was wrong",
                weight: Double(conflict.turns) * 1000
            )
        }
    }

    private func losses() -> [Incident] {
        analysis.places.losses().compactMap { loss in
            // A few packets may have been under way when one of the recordings began or ended.
            guard loss.lost >= 3, loss.lost * 200 >= loss.sent else { return nil }
            return Incident(
                .warning,
                "packets-lost",
                at: analysis.recording.first?.time ?? 0,
                "\(loss.lost) of \(loss.sent) packets from \(loss.source) to \(loss.destination) are missing in \(name(loss.to))",
                frames: [],
                advice: "they got lost between the two hosts, or the recording there dropped them: tcpdump says how many at its end",
                weight: Double(loss.lost)
            )
        }
    }

    private func name(_ place: Int) -> String { Wording.text(Array(analysis.inputs[place].utf8)) }
}
