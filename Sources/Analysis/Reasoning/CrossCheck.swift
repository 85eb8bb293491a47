import Captures

/// Weighs observations against the other evidence of their time, where one cause can pass for another.
struct CrossCheck {
    let analysis: CaptureAnalysis
    let roster: Roster

    func apply(to evidence: inout Evidence) {
        let starts = evidence.observations.filter { [.appeared, .saidGoodbye, .restarted].contains($0.sign) }.map(\.until).sorted()
        clearNodelists(starts, &evidence)
        doubtStuckMessages(starts, &evidence)
        weighLosses(&evidence)
        blameRestartedRecorder(&evidence)
        allowForUnseenMembers(&evidence)
    }

    /// Over multicast, most members of an idle ring send nothing that the recorder sees. Without a list of members, a host that falls silent
    /// may be one of several.
    private func allowForUnseenMembers(_ evidence: inout Evidence) {
        guard analysis.usesMulticast, analysis.cluster == nil, analysis.tokens.count == 0, roster.members.count > 2 else { return }
        for index in evidence.observations.indices where evidence.observations[index].sign == .silent {
            evidence.observations[index].suggests.insert(.partition)
        }
    }

    /// Without the key, pings that happen to cross look like answers. So a recorder that has just restarted with other settings can seem to
    /// work with some of its peers.
    private func blameRestartedRecorder(_ evidence: inout Evidence) {
        let returns = evidence.observations.filter { $0.sign == .recorderSilent && !$0.isOpen }.sorted { $0.until < $1.until }
        for (index, observation) in evidence.observations.enumerated() where observation.sign == .ignored {
            guard let restart = returns.from(observation.from - 5 * Episode.slack, by: \.until).first, restart.until <= observation.from
            else { continue }
            evidence.observations[index] = observation.with { ($0.hosts, $0.from) = (restart.hosts, restart.until) }
        }
    }

    /// A configuration changes at a start. Nodes that had been working together until they fell apart have no mismatch.
    private func clearNodelists(_ starts: [Int64], _ evidence: inout Evidence) {
        guard analysis.recording.encrypted == 0, analysis.rotations.firstRingSize ?? .max >= roster.members.count else { return }
        let firstApart = evidence.observations.filter { $0.sign == .pairApart }.map(\.from).min() ?? 0
        let firstTrouble =
            evidence.observations.filter { ![.appeared, .pairApart, .halfConnected].contains($0.sign) }.map(\.from).min() ?? firstApart
        let start = starts.from(firstApart - 2 * Episode.slack) { $0 }.first
        guard firstTrouble > evidence.start.time + Span.second, start.map({ $0 > firstApart + 5 * Episode.slack }) ?? true else { return }
        for index in evidence.observations.indices where evidence.observations[index].sign == .pairApart {
            evidence.observations[index].suggests.remove(.configMismatch)
        }
    }

    /// A node that joins with a short nodelist drops the messages of the node that it lacks, whatever their size. So stuck messages show an
    /// MTU only in a ring whose messages had passed before.
    private func doubtStuckMessages(_ starts: [Int64], _ evidence: inout Evidence) {
        guard roster.members.count > 2, !analysis.usesMulticast, !roster.vantages.isEmpty else { return }
        let closed = analysis.network.complaints.filter { $0.key.failure == .portUnreachable }.flatMap { $0.value.all.map(\.last.time) }
        let times = (starts + closed).sorted()
        for (index, observation) in evidence.observations.enumerated()
        where [.largeMessagesStuck, .messagesStuck].contains(observation.sign) {
            let start = times.from(observation.from - 10 * Span.second) { $0 }.first ?? .max
            guard start <= observation.from + Episode.slack || observation.from < evidence.start.time + Span.second else { continue }
            evidence.observations[index] = observation.with {
                ($0.suggests, $0.settings) = ($0.suggests.union([.configMismatch]), [.nodelist])
            }
        }
    }

    /// Heavy loss imitates every break. A lasting break does not let packets through now and then.
    private func weighLosses(_ evidence: inout Evidence) {
        let losses = evidence.observations.filter { $0.sign == .pingsLost || $0.sign == .tokensLost }.sorted { $0.until < $1.until }
        let breaks: Set<Sign> = [.pairApart, .halfConnected, .hearsNobody, .groupSilent, .silent, .unsettled, .staysApart]
        for (index, observation) in evidence.observations.enumerated() where breaks.contains(observation.sign) {
            let near = losses.from(observation.from - 5 * Episode.slack, by: \.until).prefix(16).filter { loss in
                loss.from <= observation.until && (loss.hosts.isEmpty || loss.hosts.contains(where: observation.hosts.contains))
            }
            guard let loss = near.first(where: { $0.sign == .pingsLost }) ?? near.first else { continue }
            let endsWithLoss = observation.until - loss.until <= 5 * Episode.slack
            evidence.observations[index] = observation.with {
                if loss.sign == .pingsLost && endsWithLoss || !observation.isOpen && observation.sign == .halfConnected {
                    $0.suggests = [.packetLoss]
                    if loss.hosts.count == 1 { $0.hosts = loss.hosts }
                } else {
                    $0.suggests.insert(.packetLoss)
                    if observation.hosts.count > 1, roster.members.count > 2 { $0.mayBeBystanders = true }
                }
            }
        }
    }
}
