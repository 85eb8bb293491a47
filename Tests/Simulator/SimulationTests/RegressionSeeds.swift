import EngineKit
import Simulation
import TestSupport
import Testing

/// Seeds that once exposed a bug, with its description. They always run.
@Suite(.slow) struct RegressionSeeds {
    private func check(_ family: String, _ seeds: [UInt64]) throws {
        let scenario = try #require(Families.all.first { $0.name == family })
        for seed in seeds {
            let result = scenario.run(seed: seed)
            #expect(result.violations.isEmpty && result.kernelLoss == nil, "\(family) \(seed)")
        }
    }

    @Test("Two processors that did not believe each other about who failed answered JOIN with JOIN without end")
    func gatheringWithoutNews() throws { try check("ring-crashes", [2, 3, 6, 14, 18]) }

    @Test("A node that had seemed dead got a sender's backlog, but not the unicast that followed it")
    func unicastBehindABacklog() throws { try check("bridge-kernel-timers", [270_988]) }

    @Test("Such a unicast overtook the broadcasts that were held for a listener")
    func unicastBehindHeldMessages() throws { try check("bridge-kernel-kills", [290_046]) }

    @Test("A proxy rejoined while a kernel that had missed its own removal still counted it")
    func joinsBesideStaleViews() throws { try check("bridge-everything", [290_011, 290_047]) }

    @Test("A kernel's unicast for a proxy that it had dropped was overtaken by its next broadcast, and so was the gap")
    func unicastsForDroppedProxies() throws { try check("bridge-corosync-1-everything", [290_043]) }

    @Test("A kernel's STARTACK released a copy, although it had only waited for the kernel to give the proxy up")
    func copiesAfterAStaleStartAck() throws { try check("bridge-kernel-streams", [290_044]) }

    @Test("A PORTCLOSED followed one kernel's regular HELLO, and so met the NODEDOWN that followed another's")
    func hellosInStep() throws { try check("bridge-kernel-timers", [280_124]) }

    @Test("A node that had moved back during a pause of the bridge was never asked for its listeners")
    func listenersOfALateMember() throws { try check("bridge-everything", [290_030]) }

    @Test("Members of RHEL 5 went on counting no votes for a proxy whose predecessor had given them up")
    func votesOfAFormerProxy() throws { try check("bridge-openais-0.80-everything", [290_005]) }

    @Test("Proxies took the fail list in a former proxy's LEAVE for a native's, and made two natives lose each other")
    func leaveOfAFormerProxy() throws { try check("bridge-kernel-changes", [8_104_123]) }

    @Test("The check for silent gaps did not see a sender leave that a member of RHEL 5 had disallowed")
    func disallowedSenders() throws { try check("bridge-openais-0.80-everything", [290_023, 290_043]) }

    @Test("Until corosync 1 two rings that remembered a processor that had left ended each other for ever")
    func ringsThatHoldEachOtherForFailed() throws {
        try check("ring-everything-openais-0.80", [1005])
        try check("ring-everything-corosync-1", [1002])
        try check("ring-byte-orders-totem-2005", [1007])
        try check("ring-byte-orders-openais-0.80", [1002])
        try check("ring-byte-orders-corosync-1", [1002])
        try check("ring-large-openais-0.80", [1003])
    }

    @Test("A copy of a token had messages released that a member lacked, whose other network had failed")
    func messagesReleasedByCopies() throws {
        try check("relay-passive-loss", [38, 53, 71])
        try check("relay-active-reversed", [114])
    }

    @Test(
        "Messages of recovery went to the members of the old ring over udpu, and those that were new to it waited for them for ever"
    )
    func recoveryForNewMembers() throws { try check("ring-partitions-corosync-1", [2]) }

    @Test(
        "A copy of the token counted as another visit: messages were forgotten that a member of the next ring still lacked"
    )
    func releaseByCopiedTokens() throws { try check("ring-byte-orders-totem-2005", [3008]) }

    @Test(
        "A member of cman on Totem that was back in the next ring was not asked for its ports again, and got no message any more"
    )
    func portsAfterAShortAbsence() throws { try check("bridge-corosync-1-everything", [117, 167, 200, 217]) }

    @Test(
        "A node that came into the ring before every proxy had seen its own proxy go was taken for that one, and never bridged"
    )
    func quickMoves() throws { try check("bridge-everything", [127]) }

    @Test("A member that had given up a peer delivered each retransmission that still waited in its socket")
    func messagesOfStrangers() throws {
        try check("legacy-pauses", [1, 3, 4, 9])
        try check("legacy-partitions", [7])
    }

    @Test("A copy that the next message had overtaken was delivered again")
    func lateCopies() throws { try check("legacy-everything", [7]) }

    @Test(
        "A client forgot a joiner that ENDTRANS had made a member, when its master began again because another node had died"
    )
    func confirmedJoiners() throws {
        try check("legacy-start", [602, 704])
        try check("legacy-large", [3])
    }

    @Test(
        "One of a partition left as removed, which let the quorum of the others go down, and a second component be quorate"
    )
    func quorumAfterRemoval() throws { try check("legacy-everything", [165, 377, 514, 788, 876, 965]) }

    @Test("Originals that wait for each other's end of a transition: the lowest of ours waited with them until it left")
    func stuckTransitions() throws { try check("mixed-partitions", [73, 391, 425]) }

    @Test("A joiner that a node heard of while it was master itself was unknown to it when the other master let it in")
    func overheardJoiners() throws { try check("mixed-large", [36]) }

    @Test("A joiner that was told of itself by a second master was no member in its own eyes")
    func joinersThatHearOfThemselves() throws { try check("historical-everything", [608]) }

    @Test("A stopped host's last view was held against those who went on, though it does nothing")
    func viewsOfStoppedHosts() throws { try check("mixed-crashes", [1220]) }

    @Test(
        "A proxy joined what a partition had left of the legacy cluster, and stayed there when the others were in a quorate one"
    )
    func deadEnds() throws { try check("bridge-everything", [44, 54, 55, 63]) }

    @Test(
        "A proxy that began alone was the only synchronised one, and hid that natives of its side listen: messages were not carried"
    )
    func listenersWhileTheRingChanges() throws {
        try check("bridge-kernel", [25, 76])
        try check("bridge-crashes", [175, 204, 287])
        try check("bridge-moves", [183])
    }

    @Test(
        "A message for a node that had just died was refused before earlier ones were settled, and its sender's queue stuck for good"
    )
    func refusalsKeepTheirTurn() throws { try check("bridge-kernel-everything", [303]) }

    @Test(
        "Proxies voted for a view that a kernel had rejected, and joined or let a kernel join over a bad link: a healthy kernel left"
    )
    func votesAndJoinsOverABadLink() throws {
        try check("bridge-kernel-everything", [200026, 200075, 200097, 200497, 201271, 201532, 201808])
    }

    @Test("Copies of LISTENREQ from dropped proxies kept a kernel from its transition, and it killed another one")
    func probesOfDroppedProxies() throws { try check("bridge-kernel-everything", [210284]) }

    @Test(
        "A proxy's NODEDOWN for a node that had left reached only one of two kernels, and the master lost the next view vote"
    )
    func leavesOverABadLink() throws { try check("bridge-kernel-everything", [301226]) }

    @Test(
        "A kernel had restarted unnoticed when the bridge failed, and one member admitted it while another was still removing it"
    )
    func restartedMembers() throws { try check("bridge-kernel-everything", [301202, 301488, 301795]) }

    @Test(
        "A joining proxy took the ENDTRANS of a restarted kernel for a copy of a message from before the bridge's own restart"
    )
    func restoredSequenceNumbers() throws { try check("bridge-kernel-everything", [300137, 301007, 301276, 301757]) }

    @Test(
        "A proxy that was being withdrawn asked to join, or gave up its join, and the master died while it waited for that proxy"
    )
    func joinsOfWithdrawnProxies() throws { try check("bridge-kernel-everything", [301338, 401221, 401914]) }

    @Test("Two kernel masters had given way to each other, and the bridge had no proxy to send NOMINATE from")
    func deadlocksWithoutAProxy() throws { try check("bridge-kernel-everything", [301803, 400045, 402729]) }

    @Test("A kernel restarted while the bridge was stalled, and its first message was taken for a copy of its last one")
    func numbersOfRestartedSenders() throws { try check("bridge-kernel-everything", [400514]) }

    @Test(
        "When the last proxy left, an old HELLO made a node that had moved a legacy member again, and the bridge took its Totem address"
    )
    func hellosOfFormerMembers() throws { try check("bridge-kernel-everything", [401368]) }

    @Test(
        "After a stall, the echo of a dropped proxy's last HELLO made it a native member, and the bridge took that node's Totem address"
    )
    func echoesOfDroppedProxies() throws { try check("bridge-kernel-everything", [403628, 405501, 500124]) }

    @Test(
        "Dropped proxies stayed members for ever, because the only native member that they knew left without telling them"
    )
    func proxiesThatOutliveTheirCluster() throws { try check("bridge-kernel-everything", [609288]) }

    @Test("The status was healthy while a member of a quiet ring could not hear the proxies")
    func aDeafMemberOfAQuietRing() throws {
        let scenario = try #require(BridgedFamilies.all.first { $0.name == "bridge-kernel-changes" })
        #expect(scenario.checkingHealth.run(seed: 6_600_454).violations.isEmpty)
    }

    @Test("A PORTCLOSED answered the regular HELLO after which a kernel dropped the silent proxy")
    func aHelloJustBeforeTheDrop() throws { try check("bridge-kernel-changes", [7_231_494]) }

    @Test("A PORTCLOSED answered the retransmission of a HELLO, whose sender had dropped the proxy meanwhile")
    func aRepeatedHello() throws { try check("bridge-everything", [4_200_018]) }

    @Test("A gap left out a port that its sender had opened while the proxies were out of the ring")
    func aPortThatWasNeverSeen() throws { try check("bridge-kernel-timers", [3_200_114]) }

    @Test("A unicast was taken for lost, although its target had received it before it moved")
    func aTargetThatHasMoved() throws { try check("bridge-everything", [3_200_107]) }

    @Test("The bridge had another version than the kernels after two changes during a cut")
    func versionsInACut() throws { try check("bridge-kernel-changes", [6_600_341, 6_600_906]) }

    @Test("A proxy only ever asked the one kernel that still had it as a joining node, and was never admitted")
    func kernelsThatKeepAJoiner() throws { try check("bridge-kernel-everything", [404508]) }

    @Test(
        "Listeners on the ring were unknown while the proxies were on different rings, and a message for them was not carried"
    )
    func listenersOfSplitProxies() throws { try check("bridge-kernel-cuts", [201288]) }

    @Test("Messages were reported lost, or members disagreed about a ring, while the bridge's network failed")
    func groupsAndRingsOfProxies() throws {
        try check("bridge-kernel-cuts", [200389, 200693])
        try check("bridge-kernel-everything", [200483, 201480, 202207])
    }

    @Test(
        "On corosync 1 what a program gave to cman while the services were synchronised overtook what it had given before"
    )
    func programsOfCmanKeepTheirOrder() throws { try check("bridge-corosync-1-moves", [70]) }
}
