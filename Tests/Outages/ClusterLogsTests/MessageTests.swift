import ClusterLogs
import Testing

/// Lines as the daemons write them.
struct MessageTests {
    private func kinds(_ lines: String...) throws -> [LogEvent.Kind] {
        let text = (["alpha corosync[1]:   [QB    ] server name: cmap"] + lines).map { "Dec 26 14:00:00 \($0)\n" }
            .joined()
        return try reader().read(["messages": text]).events.map(\.kind)
    }

    private func expect(_ tag: String, _ rows: KeyValuePairs<String, LogEvent.Kind?>) throws {
        for (message, kind) in rows {
            #expect(try kinds("alpha \(tag) \(message)") == [kind].compactMap { $0 }, "\(message)")
        }
    }

    @Test func membership() throws {
        try expect(
            "corosync[1]:  ",
            [
                "[TOTEM ] A new membership (a.1f) was formed. Members joined: 10 3 left: 3":
                    .membership(representative: 10, sequence: 31, joined: [10, 3], left: [3]),
                "[TOTEM ] A new membership (10:20) was formed. Members": .membership(
                    representative: 10,
                    sequence: 20,
                    joined: [],
                    left: []
                ),
                "[TOTEM ] A new membership (fd83:1::1:13) was formed. Members left: -1062731519":
                    .membership(representative: nil, sequence: 13, joined: [], left: [3_232_235_777]),
                "[TOTEM ] totemsrp.c:2140 Failed to receive the leave message. failed: 1 5": .failedToLeave([1, 5]),
                "[QUORUM] Members[2]: 1 2": .members([1, 2]),
                "[QUORUM] Members[3]: 1 2\\": nil,
                "[QUORUM] Sync members[2]: 1 2": nil,
                "[QUORUM] This node is within the non-primary component and will NOT provide any services.": .quorum(
                    false
                ),
                "[VOTEQ ] Waiting for all cluster members. Current votes: 1 expected_votes: 2": .waitingForAll(
                    votes: 1,
                    expected: 2
                ),
                "[TOTEM ] Token has not been received in 2259 ms ": .tokenLate(milliseconds: 2259),
                "[TOTEM ] Token has not been received in 99999999999999 ms": .tokenLate(milliseconds: Int(Int32.max)),
                "[TOTEM ] A processor failed, forming new configuration.": .tokenLost,
                "[TOTEM ] Retransmit List: dc de e0 ": .retransmitList(count: 3),
                "[MAIN  ] Corosync main process was not scheduled (@1798294824500) for 2142.6045 ms (threshold is 1840.0000 ms).":
                    .notScheduled(milliseconds: 2142),
                "[MAIN  ] Corosync main process was not scheduled for 900.1 ms (threshold is 800.0 ms).": .notScheduled(
                    milliseconds: 900
                ),
                "[MAIN  ] Corosync Cluster Engine ('2.4.6'): started and ready to provide service.": .started(
                    version: "2.4.6"
                ),
                "[MAIN  ] Corosync Cluster Engine exiting with status -1 at cfg.c:570.": .exited(status: -1),
                "[CFG   ] Killed by node 2 : killed by corosync-cfgtool": .killed(by: 2),
                "[CMAP  ] Received config version (7) is different than my config version (6)! Exiting": .configVersion(
                    own: 6,
                    highest: 7
                ),
            ]
        )
        let timeout =
            "A processor failed, forming new configuration: token timed out (3000ms), waiting 3600ms for consensus."
        #expect(
            try kinds("alpha corosync[1]: [TOTEM ] \(timeout)") == [
                .tokenLost, .timeouts(token: 3000, consensus: 3600),
            ]
        )
    }

    @Test func transports() throws {
        try expect(
            "corosync[1]:  ",
            [
                "[KNET  ] link: host: 3 link: 1 is down": .link(peer: 3, link: 1, isUp: false),
                "[KNET  ] rx: host: 3 link: 0 is up": .link(peer: 3, link: 0, isUp: true),
                "[KNET  ] rx: host: 3 link: 256 is up": nil,
                "[KNET  ] host: host: 1 (passive) best link: 0 (pri: 1)": nil,
                "[KNET  ] host: host: 2 has no active links": .noActiveLinks(peer: 2),
                "[KNET  ] pmtud: PMTUD link change for host: 4 link: 0 from 469 to 1397": .pathMTU(
                    peer: 4,
                    link: 0,
                    bytes: 1397
                ),
                "[KNET  ] pmtud: possible MTU misconfiguration detected. kernel is reporting MTU: 1500 bytes for host 2 link 0 but":
                    .mtuProblem(peer: 2),
                "[KNET  ] nsscrypto: Digest does not match. Check crypto key and configuration.": .rejectedPacket(
                    .authentication,
                    address: nil
                ),
                "[KNET  ] rx: Unable to decrypt packet from fd83::3:5405 (size 64)!": .rejectedPacket(
                    .other,
                    address: "fd83::3"
                ),
                "[KNET  ] rx: Packet rejected from 10.0.0.9:5405": .rejectedPacket(.notInNodelist, address: "10.0.0.9"),
                "[TOTEM ] Message received from 10.0.0.2 has bad magic number (probably sent by Corosync 2.3+).. Ignoring":
                    .rejectedPacket(.version, address: "10.0.0.2"),
                "[TOTEM ] Unsupported incoming packet (probably sent by unencrypted Kronosnet). Rejecting":
                    .rejectedPacket(.transport, address: nil),
                "[TOTEM ] Marking seqid 77 ringid 1 interface 10.0.1.1 FAULTY": .ringFaulty(ring: 1, isFaulty: true),
                "[TOTEM ] Configured link number 0: local addr: fd83:1::2, port=5406": .localAddress(
                    "fd83:1::2",
                    port: 5406
                ),
                "[TOTEM ] adding new UDPU member {10.0.0.2}": .peerAddress("10.0.0.2"),
                "[TOTEM ] Initializing transmit/receive security (NSS) crypto: aes256 hash: sha1": .crypto(
                    cipher: "aes256",
                    hash: "sha1"
                ),
            ]
        )
    }

    @Test(arguments: [
        "pacemaker-fenced[9]:  notice:", "pacemaker-schedulerd[9] (finalize_op) \tnotice:",
        "crmd[9]:   notice: log_it:",
    ])
    func pacemaker(tag: String) throws {
        try expect(
            tag,
            [
                "Node 2 is now known as beta": .peerNamed(node: 2, name: "beta"),
                "Quorum lost | membership=13 members=1": .quorum(false),
                "Transition 3 aborted: Quorum lost": nil,
                "Requesting fencing (reboot) of node beta | action=1": .fencing(target: "beta", .requested),
                "Client crmd.9.1a2b wants to fence (off) 'beta' with device '(any)'": .fencing(
                    target: "beta",
                    .requested
                ),
                "Operation 'reboot' targeting beta by alpha for pacemaker-controld.5@alpha: OK (complete)": .fencing(
                    target: "beta",
                    .succeeded
                ),
                "Operation reboot of beta by <no-one> for crmd.5@alpha.1a2b3c4d: No such device": .fencing(
                    target: "beta",
                    .failed
                ),
                "Operation 'on' targeting beta by alpha for pacemaker-controld.5@alpha: OK (complete)": nil,
                "Operation 'off' [77] targeting beta using fence-beta returned 0": nil,
                "Peer beta was not terminated (reboot) by the cluster on behalf of x: error": .fencing(
                    target: "beta",
                    .failed
                ),
            ]
        )
    }

    @Test func otherDaemons() throws {
        #expect(
            try kinds("[7] alpha       crmd:  warning: pcmk_quorum_notification:\tQuorum lost | membership=8") == [
                .quorum(false)
            ]
        )
        try expect(
            "sbd[817]:",
            [
                "   cluster:  warning: sbd_membership_destroy: Lost connection to corosync": .corosyncGone,
                " warning: inquisitor_child: Latency: No liveness for 55s exceeds watchdog warning timeout":
                    .watchdogStarved(seconds: 55),
                " /dev/sdb:   notice: servant_md: Received command reset from beta on disk /dev/sdb":
                    .selfFenced(reason: "beta sent sbd the command reset"),
                " /dev/sdb:   notice: servant_md: Received command test from beta on disk /dev/sdb": nil,
            ]
        )
        try expect(
            "corosync[5]: [VOTEQ ]",
            ["waiting for quorum device Qdevice poll (but maximum for 30000 ms)": .quorumDeviceAwaited]
        )
        try expect(
            "corosync-qdevice[5]:",
            ["Server didn't send echo reply message on time": .quorumDevice(isReachable: false)]
        )
        try expect(
            "systemd[1]:",
            [
                "corosync.service: Main process exited, code=killed, status=9/KILL": .crashed,
                "corosync.service: main process exited, code=exited, status=8/n/a": .exited(status: 8),
                "corosync.service: Control process exited, code=exited, status=1/FAILURE": nil,
            ]
        )
        try expect(
            "kernel:",
            ["[    0.000000] Linux version 6.1.0": .booted]
        )
        let killed = try kinds("alpha kernel: Out of memory: Killed process 8 (corosync) total")
        #expect(killed == [.trouble(.outOfMemory(process: "corosync")), .crashed])
    }

    @Test func onlyTheDaemonsAreBelieved() throws {
        #expect(try kinds("alpha sshd[7]: Invalid user corosync[1]: [TOTEM ] FAILED TO RECEIVE").isEmpty)
    }

    @Test func anAssertionHasTheTimeOfTheLineBefore() throws {
        let text = """
            Dec 26 14:00:05 notice  [TOTEM ] Retransmit List: 1
            corosync: totemsrp.c:2880: orf_token_rtr: Assertion `range < QUEUE_RTR_ITEMS_SIZE_MAX' failed.
            """
        let event = try #require(try reader().read(["corosync.log": text]).events.last)
        #expect(event.kind == .crashed && event.time == start + 5 * second && event.line == 2)
    }

    @Test func aBootIsOneEvent() throws {
        let text = logText(of: 1) + "-- Boot 1f2e --\n\0\0\0Dec 26 14:10:00 host1 kernel: Linux version 6.1.0\n"
        #expect(
            try reader().read(["journal.txt": text]).events.filter { $0.kind == .booted }.map(\.time) == [
                start + 600 * second
            ]
        )
        let json = ["a", "a", "b"].enumerated().map {
            #"{"__REALTIME_TIMESTAMP":"179829360\#($0)000000","_BOOT_ID":"\#($1)","_HOSTNAME":"h","_COMM":"corosync","MESSAGE":[65,255]}"#
        }
        #expect(
            try reader().read(["journal.json": json.joined(separator: "\n")]).events.filter { $0.kind == .booted }.map(
                \.time
            ) == [start + 2 * second]
        )
    }
}
