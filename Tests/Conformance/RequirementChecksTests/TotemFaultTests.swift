import Captures
import RequirementChecks
import TestSupport
import Testing
import WireFormat

/// One node of a stored capture is altered so that it breaks one requirement. It must be named, and no other node.
@Suite struct TotemFaultTests {
    struct Fault: Sendable, CustomTestStringConvertible {
        var requirement: String
        var capture: String
        var node: UInt8
        /// Changes a datagram of the node, and returns false to remove it.
        var edit: @Sendable (inout CapturedDatagram) -> Bool
        var line: Int

        init(
            _ requirement: String,
            _ capture: String,
            node: UInt8 = 2,
            line: Int = #line,
            _ edit: @escaping @Sendable (inout CapturedDatagram) -> Bool
        ) {
            (self.requirement, self.capture, self.node, self.line, self.edit) = (requirement, capture, node, line, edit)
        }

        /// Changes the datagrams that begin with `start`.
        init(
            _ requirement: String,
            _ capture: String,
            node: UInt8 = 2,
            line: Int = #line,
            in start: [UInt8],
            _ edit: @escaping @Sendable (inout [UInt8]) -> Void
        ) {
            self.init(requirement, capture, node: node, line: line) { datagram in
                if datagram.payload.starts(with: start) { edit(&datagram.payload) }
                return true
            }
        }

        /// Sets a byte of the messages that begin with `start`, which includes the group's name.
        init(
            _ requirement: String,
            _ capture: String,
            line: Int = #line,
            message start: [UInt8],
            at offset: Int,
            to value: UInt8
        ) {
            self.init(requirement, capture, line: line) { datagram in
                for place in datagram.payload.indices.filter({ datagram.payload[$0...].starts(with: start) }) {
                    datagram.payload[place + offset] = value
                }
                return true
            }
        }

        var testDescription: String { "\(requirement) in line \(line)" }
    }

    private static let form = "corosync/3.1.7-udpu-form"
    private static let knet = "corosync/3.1.7-knet-form"
    private static let needle = "corosync/needle2.4-udpu-form"
    private static let flatiron = "corosync/flatiron1.4-udpu-form"
    private static let cman = "openais/cman2-02a34df25-join3"

    private static func version3(_ type: UInt8) -> [UInt8] { [0x70, 0xC0, 3, type] }
    private static let token = version3(0)
    private static let mcast = version3(1)
    private static let detect = version3(2)
    private static let join = version3(3)
    private static let commit = version3(4)

    /// The group `a` and the id of a request header of corosync 2 or 3, which starts at offset 5.
    private static func service(_ number: UInt8, _ function: UInt8) -> [UInt8] {
        [1, 0, 1, 0, 97, function, 0, number, 0]
    }
    private static func sync(_ function: UInt8) -> [UInt8] { [1, 0, 4, 0] + "sync".utf8 + [function] }
    private static let cmanGroup: [UInt8] = [1, 0, 4, 0] + "CMAN".utf8

    private static let packetFaults: [Fault] = [
        Fault("TOTEM-0-1", form, in: join) { $0[2] = 2 },
        Fault("TOTEM-0-1", form, in: token) { $0[0] = 0x71 },
        Fault("TOTEM-0-2", needle, in: [0xFE, 0xFE, 0, 0, 0]) { $0.removeFirst(4) },
        Fault("TOTEM-0-2", needle, in: [0xFE, 0xFE, 0, 0, 3]) { $0.removeFirst(4) },
        Fault("TOTEM-0-3", flatiron, in: [0]) { $0[2] = 0x23 },
        Fault("TOTEM-1.1-1", form, node: 3) {
            if $0.payload.starts(with: token) { $0.destination.address = IPAddress(ipv4: 0x0A4D_0202) }
            return true
        },
        Fault("TOTEM-1.1-2", form) { !$0.payload.starts(with: mcast) || $0.destination.address.networkBytes.last != 3 },
        Fault("TOTEM-3-1", form, in: token) { $0[5..<9].reverse() },
        Fault("TOTEM-3-1", form, in: token) { $0.swapAt(0, 1) },
        Fault("TOTEM-3-2", flatiron, in: [0]) { $0[40] ^= 0x55 },
        Fault("TOTEM-3-3", form, in: join) { $0[13] = 9 },
        Fault("TOTEM-4.1-1", form, in: token) { $0[13] &+= 1 },
        Fault("TOTEM-4.1-1", form, in: token) { $0[22] = 1 },
        Fault("TOTEM-4.1-1", form, in: token) { $0[34] = 1 },
        Fault("TOTEM-4.1-2", form, in: token) { $0[53] = 31 },
        Fault("TOTEM-4.2-1", form, in: mcast) { $0[18] = 1 },
        Fault("TOTEM-4.2-1", form, in: mcast) { ($0[5], $0[13]) = (1, 1) },
        Fault("TOTEM-4.2-2", form, in: mcast) { $0[4] = 1 },
        Fault("TOTEM-4.3-1", form, node: 1, in: detect) { $0[22] = 1 },
        Fault("TOTEM-4.4-1", form, in: join) { $0[17] += 1 },
        Fault("TOTEM-4.4-1", form, in: join) { $0[33] = 9 },
        Fault("TOTEM-4.5-1", form, in: commit) { $0.removeLast(24) },
        Fault("TOTEM-4.8-3", needle, in: [0xFE, 0xFE, 0, 0, 3]) { $0[12] = 0 },
        Fault("TOTEM-5.1-1", form, in: mcast) { $0[53] &+= 1 },
        Fault("TOTEM-5.2-1", form, message: sync(0), at: 0, to: 0),
        Fault("TOTEM-5.3-2", "corosync/3.1.7-udpu-large", node: 1, in: mcast) { if $0[50] > 1 { $0[50] -= 1 } },
        Fault("TOTEM-6.1-1", knet, in: [1, 0x81]) { $0[0] = 2 },
        Fault("TOTEM-6.1-1", knet, in: [1, 0]) { $0.swapAt(2, 3) },
        Fault("TOTEM-6.1-2", "corosync/3.1.7-knet-large", node: 1, in: [1, 0]) { if $0[12] > 1 { $0[6] ^= 0x40 } },
        Fault("TOTEM-6.3-1", knet, in: [1, 0x82]) { $0[8] ^= 0xFF },
        Fault("TOTEM-6.3-1", knet) { !$0.payload.starts(with: [1, 0x82]) },
        Fault("TOTEM-6.3-2", knet, in: [1, 0x84]) { $0[7] ^= 1 },
        Fault("TOTEM-6.4-1", knet, in: [1, 0]) { if $0[12] == 0, $0[17] == 0 { $0[23] = 0 } },
    ]

    private static let ringFaults: [Fault] = [
        Fault("SRP-2-1", form, node: 1, in: commit) { if $0[37] > 1 { $0[17] = 2 } },
        Fault("SRP-2-2", form, node: 1, in: commit) { if $0[37] > 1 { $0[21..<23] = [1, 0] } },
        Fault("SRP-3-1", form, node: 3) { !$0.payload.starts(with: join) },
        Fault("SRP-4-1", form, in: commit) { $0[33] = 1 },
        Fault("SRP-5.1-1", form, in: token) { if $0[17] < 255 { $0[17] += 1 } },
        Fault("SRP-5.1-1", "corosync/3.1.7-udpu-cpg", in: token) { if $0[17] > 0 { $0[17] -= 1 } },
        Fault("SRP-5.4-1", "corosync/3.1.7-udpu-cpg", in: token) { if $0[17] % 16 == 0 { $0[45] += 9 } },
        Fault("SRP-7-1", form, node: 1) { !$0.payload.starts(with: detect) },
    ]

    private static let serviceFaults: [Fault] = [
        Fault("SVC-7.0-1", form, message: service(5, 0), at: 13, to: 24),
        Fault("SVC-7.0-2", form, message: service(5, 0), at: 8, to: 1),
        Fault("SVC-7.1-3", form, message: sync(0), at: 8, to: 7),
        Fault("SVC-7.1-3", form, message: sync(1), at: 8, to: 7),
        Fault("SVC-7.2-1", "corosync/3.1.7-udpu-cpg", message: service(2, 0), at: 165, to: 2),
        Fault("SVC-7.2-2", "corosync/3.1.7-udpu-cpg", message: service(2, 1), at: 165, to: 3),
        Fault("SVC-7.2-3", "corosync/3.1.7-udpu-cpg", message: service(2, 3), at: 173, to: 9),
        Fault("SVC-7.2-4", form, message: service(2, 5), at: 5, to: 9),
        Fault("SVC-7.3-1", form, message: service(5, 0), at: 21, to: 0),
        Fault("SVC-7.7-1", cman, message: cmanGroup, at: 16, to: 9),
        Fault("AIS-3-1", cman, message: cmanGroup, at: 24, to: 1),
        Fault("AIS-3-2", cman, message: cmanGroup, at: 36, to: 5),
        Fault("AIS-3-2", cman, message: cmanGroup, at: 72, to: 65),
    ]

    @Test(arguments: packetFaults + ringFaults + serviceFaults)
    func theFaultyNodeIsNamed(_ fault: Fault) throws {
        let datagrams = try TestSupport.datagrams(of: fault.capture + ".pcap").compactMap { original in
            var datagram = original
            return original.source.address.networkBytes.last != fault.node || fault.edit(&datagram) ? datagram : nil
        }
        let violations = try JudgedFrames(datagrams).report().violations
        let culprit = Sender.node(UInt32(fault.node))
        let own = violations.filter { $0.sender == culprit }
        #expect(own.contains { $0.requirement.description == fault.requirement }, "\(own.map(\.description))")
        #expect(violations.filter { $0.sender != culprit }.map(\.description) == [])
    }

    @Test func aMemberThatNeverSynchronisesIsNamed() throws {
        let path = "\(TestSupport.folder)/../Tests/Captures/member-blocks-cpg.pcap.gz"
        let violations = try JudgedFrames(path: path).report().violations
        #expect(violations.contains { $0.requirement.description == "SVC-7.1-3" })
        #expect(Set(violations.map(\.sender)) == [.node(3)])
    }

    @Test func packetsThatCannotBeReadLeaveNoGoodVerdict() throws {
        let folder = "\(TestSupport.folder)/corosync"
        var capture = try JudgedFrames(path: "\(folder)/3.1.7-udpu-form.pcap.gz")
        #expect(capture.report().verdict == .good)
        for index in capture.frames.indices {
            capture.frames[index].bytes = Array(capture.frames[index].bytes.prefix(96))
        }
        #expect(capture.report().verdict == .notChecked)
        let locked = try JudgedFrames(path: "\(folder)/3.1.7-knet-aes256-sha256-form.pcap.gz").report()
        #expect(locked.gaps.count { $0.contains("--key") } == 1)
    }

    @Test func aCaptureWithoutAClusterIsNotChecked() throws {
        let report = try JudgedFrames(path: "\(TestSupport.folder)/../Tests/Captures/ordinary.pcap").report()
        #expect(report.verdict == .notChecked)
    }
}
