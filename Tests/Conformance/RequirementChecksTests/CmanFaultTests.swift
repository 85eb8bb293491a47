import Captures
import CmanWire
import RequirementChecks
import Testing
import WireFormat

/// One sender of a sound capture is made to break one requirement. It must be named, and no other node.
@Suite struct CmanFaultTests {
    struct Fault: Sendable, CustomTestStringConvertible {
        let requirement: String
        let node: UInt8
        let capture: String
        let line: Int
        let edit: @Sendable (inout CmanRecording, UInt8) -> Void

        init(
            _ requirement: String,
            _ node: UInt8,
            _ capture: String = CmanFaultTests.join,
            line: Int = #line,
            _ edit: @escaping @Sendable (inout CmanRecording, UInt8) -> Void
        ) {
            (self.requirement, self.node, self.capture, self.line, self.edit) = (requirement, node, capture, line, edit)
        }

        var testDescription: String { "\(requirement) in line \(line)" }
    }

    static let join = "cman/02-join3-k"
    private static let leave = "cman/03-leave-k"
    private static let silence = "cman/04b-crash-noresponse-k"
    private static let abortedJoin = "cman/04e-crash-while-joining-k"
    private static let messages = "kernel/02-messages"
    private static let reconfigure = "kernel/04-reconfigure-kill"
    private static let groups = "kernel/05-service-groups"

    // In the header, the sequence number is at 2, ack at 4, the cluster at 6, the known flags at 10, and the ids at 12
    // and 16. The command is at 20.
    static let transport: [Fault] = [
        Fault("1.1-1", 2) { $0.change(.hello, from: $1) { $0.destination.port = 6810 } },
        Fault("1.1-1", 3) { $0.change(nil, from: $1) { $0.source.port = 6810 } },
        Fault("1.2-1", 2) { $0.redirect(.hello, from: $1, to: 1) },
        Fault("1.2-2", 2, "cman/12b-ipv6-k") { $0.redirect(.hello, from: $1, to: 1) },
        Fault("1.3-1", 2) { $0.redirect(.viewAck, from: $1, to: 1) },
        Fault("1.3-1", 2) { $0.set(.startAck, from: $1, at: 16, 0) },
        Fault("1.3-2", 3) { $0.redirect(.ack, from: $1, to: 255) },
        Fault("1.3-2", 3) { $0.redirect(.ack, from: $1, to: 1) },
        Fault("1.3-3", 1) { $0.redirect(.joinAck, from: $1, to: 255) },
        Fault("1.3-3", 1) { $0.set(.joinConf, from: $1, at: 16, 3) },
        Fault("1.4-1", 3) { $0.set(nil, from: $1, at: 6, 9, 9) },
        Fault("1.4-1", 1) { $0.set(nil, from: $1, at: 6, 9, 9) },
        Fault("1.4-1", 2) { $0.set(.hello, from: $1, at: 6, 9, 9) },
        Fault("1.4-1", 2, groups) { $0.set(nil, from: $1, at: 6, 9, 9) },
        Fault("1.4-2", 1, "cman/11e-name16") { $0.set(.joinAck, from: $1, at: 21, 1) },
        Fault("1.5-1", 3) { $0.change(.joinReq, from: $1) { $0.payload[72..<76].reverse() } },
        Fault("1.5-2", 2, "cman/12b-ipv6-k") { $0.set(.joinReq, from: $1, at: 48, 16) },
        Fault("1.5-3", 3) { $0.set(.joinReq, from: $1, at: 48, 28) },
        Fault("1.6-1", 1, messages) { $0.change(nil, from: $1) { if $0.payload.count == 1500 { $0.payload += [0] } } },
        Fault("1.7-1", 3) { $0.set(.joinReq, from: $1, at: 12, 3) },
        Fault("2.1-1", 3) { $0.change(.hello, from: $1) { $0.payload[12..<16].reverse() } },
        Fault("2.1-1", 3) { $0.change(.hello, from: $1) { $0.payload.removeSubrange(12...) } },
        Fault("2.1-1", 3) { $0.set(.hello, from: $1, at: 12, 2) },
        Fault("2.2-1", 2) { $0.set(.hello, from: $1, at: 10, 0x18) },
        Fault("2.2-2", 1) { $0.set(.endTrans, from: $1, at: 10, 0) },
        Fault("2.2-3", 2) { $0.set(.startAck, from: $1, at: 10, 0x20) },
        Fault("2.4-1", 3) { $0.change(nil, from: $1) { if $0.payload[2] != 0 { $0.payload[2] = 1 } } },
        Fault("2.4-1", 3) { $0.set(.hello, from: $1, at: 2, 5) },
        Fault("2.4-1", 2) { $0.set(.hello, from: $1, at: 2, 0) },
        Fault("2.4-3", 3) { $0.omit(.ack, from: $1) },
        Fault("2.4-4", 2) { recording, _ in recording.datagrams[31].time -= 900_000_000 },
        Fault("2.4-5", 1, silence) { $0.set(.nodeDown, from: $1, at: 21, 6) },
        Fault("2.4-6", 2) { recording, _ in recording.datagrams[54].payload[4] = 20 },
        Fault("2.4-7", 2) { $0.set(.startAck, from: $1, at: 4, 0) },
        Fault("2.4-7", 2) { $0.set(.viewAck, from: $1, at: 4, 17) },
        Fault("3.1-1", 2) { $0.set(.ack, from: $1, at: 2, 7) },
        Fault("3.1-1", 2) { $0.set(.ack, from: $1, at: 16, 1) },
        Fault("3.1-1", 3) { $0.change(.ack, from: $1) { $0.payload[4] += 100 } },
        Fault("3.1-3", 2) { $0.set(.ack, from: $1, at: 4, 0) },
    ]

    static let joins: [Fault] = [
        Fault("3.4-1", 3) { $0.omit(.barrier, from: $1) { $0[21] == 4 } },
        Fault("3.4-1", 3) { $0.omit(.barrier, from: $1) { $0[21] == 5 } },
        Fault("3.4-1", 2) { $0.set(.barrier, from: $1, at: 21, 4) },
        Fault("3.4-2", 2) { $0.change(.barrier, from: $1) { for place in 32..<65 { $0.payload[place] = 65 } } },
        Fault("3.4-3", 2) { $0.set(.barrier, from: $1, at: 21, 1) },
        Fault("4.1-1", 1) { $0.change(.masterView, from: $1) { $0.payload.removeLast(2) } },
        Fault("4.1-1", 1) { $0.set(.joinConf, from: $1, at: 28, 1) },
        Fault("4.1-2", 6, "cman/14-split-view-k") { $0.set(.masterView, from: $1, at: 21, 3) },
        Fault("4.1-3", 1) { $0.set(.masterView, from: $1, at: 21, 1) },
        Fault("4.1-3", 1) { $0.set(.joinConf, from: $1, at: 21, 2) },
        Fault("4.1-4", 1) { $0.set(.joinConf, from: $1, at: 10, 0) },
        Fault("4.1-5", 1) { $0.set(.masterView, from: $1, at: 10, 0x09) },
        Fault("4.2-1", 3) { $0.change(.joinReq, from: $1) { $0.payload.removeLast() } },
        Fault("4.2-1", 3) { $0.redirect(.joinReq, from: $1, to: 255) },
        Fault("4.4-1", 3) { $0.set(.hello, from: $1, at: 22, 0, 3) },
        Fault("4.4-1", 3) { $0.set(.hello, from: $1, at: 22, 2) },
        Fault("4.4-1", 3) { $0.set(.hello, from: $1, at: 24, 5) },
        Fault("4.4-1", 3) { $0.set(.hello, from: $1, at: 24, 3) },
        Fault("4.4-1", 3, groups) { $0.set(.hello, from: $1, at: 22, 4) },
        Fault("4.6-1", 1) { $0.set(.joinAck, from: $1, at: 21, 0) },
        Fault("4.6-2", 1) { $0.set(.joinAck, from: $1, at: 21, 2) },
        Fault("4.6-3", 1) { $0.set(.joinAck, from: $1, at: 21, 3) },
        Fault("4.7-1", 1) { $0.change(.endTrans, from: $1) { $0.payload[32] += 1 } },
        Fault("4.7-1", 1) { $0.set(.endTrans, from: $1, at: 36, 0) },
        Fault("4.7-1", 1) { $0.set(.endTrans, from: $1, at: 28, 1) },
        Fault("4.9-1", 1) { $0.set(.startTrans, from: $1, at: 23, 5) },
        Fault("4.9-1", 1) { $0.set(.startTrans, from: $1, at: 21, 5) },
        Fault("4.10-1", 2) { $0.omit(.viewAck, from: $1) },
        Fault("4.11-1", 2) { $0.set(.startAck, from: $1, at: 24, 2) },
        Fault("4.11-1", 2) { $0.omit(.startAck, from: $1) },
        Fault("4.12-1", 3) { $0.omit(.confAck, from: $1) },
        Fault("4.15-1", 1) { $0.set(.newCluster, from: $1, at: 10, 0x01) },
        Fault("5.1-1", 2) { $0.omit(.hello, from: $1) { $0[2] > 10 && $0[2] % 2 == 0 } },
        Fault("5.2-1", 1, "cman/01-newcluster") { $0.set(.hello, from: $1, at: 24, 2) },
        Fault("5.2-1", 1, "cman/01-newcluster") { $0.omit(.newCluster, from: $1) },
        Fault("5.4-1", 1, "cman/01b-newcluster-race-k") { $0.omit(.joinAck, from: $1) },
        Fault("5.4-2", 1) { $0.omit(.masterView, from: $1) },
        Fault("5.4-2", 1) { $0.omit(.startTrans, from: $1) },
        Fault("5.4-3", 3) { $0.change(nil, from: $1) { if $0.payload[12] == 3 { $0.payload[12] = 7 } } },
        Fault("5.4-4", 1, abortedJoin) { $0.omit(.joinConf, from: $1) { $0[2] == 20 || $0[2] == 22 } },
        Fault("5.5-1", 1, "cman/11d-joinwait") { $0.set(.joinAck, from: $1, at: 21, 1) },
        Fault("5.6-2", 1, "cman/11a-reject-name-k") { $0.set(.joinAck, from: $1, at: 21, 1) },
        Fault("5.6-3", 1, "cman/11b-reject-config-k") { $0.set(.joinAck, from: $1, at: 21, 1) },
        Fault("5.6-4", 1, "cman/11b-reject-config-k") { $0.set(.joinAck, from: $1, at: 21, 1) },
        Fault("5.6-5", 1, "cman/11c-two-node-k") { $0.set(.joinAck, from: $1, at: 21, 1) },
        Fault("6-1", 1) { $0.set(.endTrans, from: $1, at: 24, 3) },
        Fault("6-3", 1, "cman/11c-two-node-k") { $0.set(.endTrans, from: $1, at: 24, 2) },
        Fault("7-1", 3) { $0.set(.barrier, from: $1, at: 43, 0x33) },
        Fault("7-1", 3) { $0.omit(.barrier, from: $1) },
    ]

    static let departures: [Fault] = [
        Fault("4.3-1", 3, leave) { $0.set(.leave, from: $1, at: 10, 0) },
        Fault("4.3-1", 3, leave) { $0.set(.leave, from: $1, at: 21, 99) },
        Fault("4.5-1", 1, "cman/11c-two-node-k") { $0.set(.kill, from: $1, at: 10, 0) },
        Fault("4.5-2", 1, reconfigure) { $0.set(.kill, from: $1, at: 10, 1) },
        Fault("4.7-2", 1, leave) { $0.change(.endTrans, from: $1) { if $0.payload[36] == 0 { $0.payload[36] = 3 } } },
        Fault("4.8-1", 1, reconfigure) { $0.set(.reconfig, from: $1, at: 21, 9) },
        Fault("4.8-2", 2, reconfigure) { $0.change(.reconfig, from: $1) { $0.payload[24..<28].reverse() } },
        Fault("4.9-2", 1, leave) { $0.change(.startTrans, from: $1) { if $0.payload[21] == 2 { $0.payload[32] = 2 } } },
        Fault("4.13-1", 1, leave) { $0.set(.nodeDown, from: $1, at: 24, 2) },
        Fault("5.1-2", 1, "cman/11c-two-node-k") { $0.set(.nodeDown, from: $1, at: 21, 0) },
        Fault("5.7-1", 1, leave) { $0.omit(.nodeDown, from: $1) },
        Fault("5.8-1", 1, "cman/11c-two-node-k") { $0.omit(.nodeDown, from: $1) },
        Fault("5.8-2", 1, "cman/11c-two-node-k") { $0.omit(.kill, from: $1) },
        Fault("5.10-1", 2, abortedJoin) { $0.change(.hello, from: $1) { $0.payload[21] &= 2 } },
        Fault("5.12-1", 2, "cman/10-partition-3-2-k") { $0.omit(.kill, from: $1) { $0[16] == 0 } },
        Fault("6-2", 1, "cman/04d-nominate-k") {
            $0.change(.endTrans, from: $1) { if $0.payload[36] == 0 { $0.payload[24] = 2 } }
        },
    ]

    static let services: [Fault] = [
        Fault("3.2-1", 2, messages) { $0.change(.listenResp, from: $1) { $0.payload[24] ^= 1 } },

        Fault("3.2-2", 2, messages) { $0.set(.listenResp, from: $1, at: 22, 2) },
        Fault("3.3-1", 2, messages) { $0.set(.portClosed, from: $1, at: 10, 0x09) },
        Fault("8.1-1", 2, groups) { $0.change(.joinRequest, from: $1) { $0.payload[34] += 1 } },
        Fault("8.1-2", 2, groups) {
            $0.change(.joinRequest, from: $1) { $0.payload = $0.payload.prefix(34) + [0, 0] }
        },
        Fault("8.1-3", 2, groups) { $0.change(.joinStopRequest, from: $1) { $0.payload[36..<40].reverse() } },
        Fault("8.3-1", 3, groups) { $0.set(.joinReply, from: $1, at: 21, 0) },
        Fault("8.3-1", 3, groups) { $0.omit(.joinReply, from: $1) },
        Fault("8.4-1", 3, groups) { $0.set(.leaveReply, from: $1, at: 21, 9) },
    ]

    @Test(arguments: transport + joins + departures + services)
    func theSenderIsNamed(_ fault: Fault) throws {
        var recording = try CmanRecording(fault.capture)
        fault.edit(&recording, fault.node)
        let violations = try recording.violations()
        let own = violations.filter { $0.sender == .node(UInt32(fault.node)) }
        #expect(own.contains { $0.requirement.description == "CMAN-" + fault.requirement }, "\(violations)")
        #expect(violations.filter { !own.contains($0) }.map(\.description) == [])
    }

    /// The joining node must not ask for it, and the member must not accept it.
    @Test func anotherVersionIsTheFaultOfBoth() throws {
        var recording = try CmanRecording(Self.join)
        recording.set(.joinReq, from: 3, at: 32, 4)
        let found = Set(try recording.violations().map { "\($0.sender) \($0.requirement)" })
        #expect(found == ["node 3 CMAN-4.2-1", "node 1 CMAN-5.6-1", "node 1 CMAN-4.6-2"])
    }
}
