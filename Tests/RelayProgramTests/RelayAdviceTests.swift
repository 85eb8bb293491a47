import StatusAPI
import Testing

@testable import RelayProgram

/// What `ringbridge status` says of an upgrade.
@Suite struct RelayAdviceTests {
    /// A cluster whose nodes run what `nodes` has for them: `o`ld, `u`pgraded or nothing that is heard (`-`).
    static func status(_ nodes: String, progress: String = "mixed", missing: Set<UInt32> = [], knowsRing: Bool = true)
        -> RelayStatus
    {
        RelayStatus(
            cluster: "shop",
            node: 1,
            processID: 1,
            started: 0,
            time: 0,
            progress: progress,
            hasDaemon: true,
            hasGuard: true,
            nodes: nodes.enumerated().map { index, kind in
                let id = UInt32(index + 1)
                return RelayStatus.Node(
                    id: id,
                    name: "node\(id)",
                    address: "10.0.0.\(id)",
                    votes: 1,
                    standing: kind == "o" ? "old" : kind == "u" ? "upgraded" : "silent",
                    isMember: knowsRing ? !missing.contains(id) : nil
                )
            },
            packets: RelayStatus.Packets(upgraded: 0, downgraded: 0, passedOn: 0, refused: [:], unsent: 0),
            problems: [],
            nextStep: ""
        )
    }

    @Test(arguments: [
        ("uooo", "upgrade node4"), ("uuoo", "upgrade node4; do not rest here"), ("uuuo", "upgrade node4, the last old node"),
        ("uo", "upgrade node2, the last old node"),
    ])
    func namesTheNextNode(_ nodes: String, _ step: String) {
        let advice = RelayAdvice(Self.status(nodes))
        #expect(advice.problems.isEmpty)
        #expect(advice.nextStep.contains(step))
        // The ring is whole before Pacemaker is.
        #expect(advice.nextStep.hasPrefix("when Pacemaker"))
    }

    @Test func namesNobodyWhileANodeIsMissing() {
        let advice = RelayAdvice(Self.status("uoo", missing: [2]))
        #expect(advice.problems == ["not in the ring: node2"])
        #expect(advice.nextStep == "fix this first: not in the ring: node2")
    }

    @Test func claimsNothingOfARingThatItDoesNotKnow() {
        #expect(RelayAdvice(Self.status("uoo", knowsRing: false)).nextStep.contains("corosync-quorumtool"))
    }

    @Test func endsWithTheRelays() {
        #expect(RelayAdvice(Self.status("uuu", progress: "aside")).nextStep.contains("stop the guards, then the relays"))
    }

    @Test func noRelayIsStoppedBeforeAllHaveRecordedTheEnd() {
        var status = Self.status("uuu", progress: "aside")
        status.unrecorded = ["node2"]
        #expect(RelayAdvice(status).nextStep.hasPrefix("wait: the relay of node2"))
        #expect(!RelayStatusClient.text(status).contains("not needed any more"))
    }

    @Test func asksForTheGuard() {
        var status = Self.status("uoo")
        status.hasGuard = false
        #expect(RelayAdvice(status).problems.count == 1)
    }

    @Test func textKeepsWhatFilesSayOnItsLine() throws {
        var status = Self.status("uoo")
        status.nodes[1].name = "a\u{1B}[2Jb\nc"
        let text = RelayStatusClient.text(status)
        #expect(!text.contains("\u{1B}") && text.split(separator: "\n").count == 8)
    }
}
