import ClusterLogs

/// A fault that only disturbs the ring can end in the loss of a healthy node. It stays a candidate for such a loss.
extension CrossCheck {
    func allowForOngoingFaults(_ evidence: inout Evidence) {
        allowForSlowLinks(&evidence)
        allowForBlockedMulticast(&evidence)
        allowForShortTimeouts(&evidence)
        allowForDeadRing(&evidence)
    }

    private func allowForSlowLinks(_ evidence: inout Evidence) {
        let delays = evidence.observations.filter { $0.sign == .pingsSlow }.sorted { $0.until < $1.until }
        evidence.refine(.silent, .hearsNobody, .halfConnected, .pairApart) { seen in
            guard let slow = delays.from(seen.from, by: \.until).first else { return }
            seen.apply(
                .lossOnASlowLink,
                when: slow.from <= seen.from + Episode.slack && slow.hosts.contains(where: seen.hosts.contains),
                .adds([.slowLink]),
                "knet gives up a link whose pongs come after its timeout"
            )
        }
    }

    private func allowForBlockedMulticast(_ evidence: inout Evidence) {
        let stuck = evidence.observations.filter { $0.suggests.contains(.multicastBlocked) }
            .sorted { $0.until < $1.until }
        evidence.refine(.silent, .groupSilent, .hearsNobody, .halfConnected, .pairApart) { seen in
            seen.apply(
                .lossAfterStuckMulticast,
                when: stuck.from(seen.from - timeouts.onset, by: \.until).first?.from ?? .max < seen.from,
                .adds([.multicastBlocked]),
                "joins are multicast too, so a ring whose multicast fails falls apart at its next change",
                also: .bystanders()
            )
        }
    }

    private func allowForShortTimeouts(_ evidence: inout Evidence) {
        let mismatches = evidence.observations.filter { $0.sign == .timersDiffer && !$0.isFromPings }
            .sorted { $0.until < $1.until }
        // A daemon that crashed, or whose knet links went down, was not merely dropped.
        let crashed = Set(evidence.observations.filter { $0.sign == .crashed }.flatMap(\.hosts))
        let usesKnet = analysis.usesKnet || analysis.log.events.contains(where: NodeLogReader.isAboutLink)
        evidence.refine(.logEnds, .silent) { seen in
            let mismatch = mismatches.from(seen.from - Episode.slack, by: \.until).first
            seen.apply(
                .droppedByAShortTimeout,
                when: seen.frames.isEmpty && !usesKnet && crashed.isDisjoint(with: seen.hosts)
                    && mismatch?.from ?? .max < seen.from
                    && seen.until - seen.from < timeouts.onset,
                seen.sign == .silent ? .adds([.configMismatch]) : .admits([.configMismatch]),
                "a node with a short timeout can drop a healthy one, which is fenced before it notices",
                also: .settings([.timeouts]),
                .bystanders()
            )
        }
    }

    /// corosync 2 can mark the wrong one of two rings as faulty. It then loses the node whose other ring is dead.
    private func allowForDeadRing(_ evidence: inout Evidence) {
        let usesKnet = analysis.usesKnet
        let faults: [Int64] = analysis.log.events.compactMap { event in
            guard case .ringFaulty = event.kind else { return nil }
            return event.time
        }
        evidence.refine(.silent) { seen in
            let fault = faults.from(seen.from - timeouts.onset, by: \.self).first ?? .max
            seen.apply(
                .ringWasMarkedFaulty,
                when: !usesKnet && seen.isOnlyLogged && fault < seen.from + timeouts.detection,
                .adds([.linkDown]),
                "corosync 2 can mark the wrong ring as faulty, and then loses the node whose other ring is dead"
            )
        }
        evidence.refine(.halfConnected, .silent) { seen in
            let addresses = seen.hosts.prefix(1).flatMap { roster.addresses[$0] ?? [] }
            guard !seen.isOnlyLogged else { return }
            let heard = addresses.count { analysis.traffic[$0]?.last?.time ?? 0 > seen.from }
            seen.apply(
                .heardOnOneRingOnly,
                when: !usesKnet && heard <= 1 && roster.addresses.values.contains { $0.count > 1 }
                    && (seen.sign == .halfConnected || seen.until - seen.from < timeouts.token),
                seen.sign == .silent ? .admits([.linkDown]) : .adds([.linkDown]),
                "redundant rings alternate, so a node with a dead ring is heard, but misses messages"
            )
        }
    }
}
