import Dissection
import TestSupport
import Testing
import TotemWire
import WireFormat

/// What Pacemaker's daemons say to each other, as Pacemaker 2.1.5 said it.
@Suite struct PacemakerTests {
    @Test func recorded() throws {
        var notes: [String] = []
        var messages: [PacemakerMessage] = []
        try SmallCaptures.dissect(["pacemaker.pcap"]) { packet in
            #expect(packet.problems.isEmpty && packet.carries.map(\.message.description) == ["cpg.mcast"])
            notes += packet.notes.strings.filter { $0.hasPrefix("Pacemaker") }
            #expect(DisplayFilterTests.catalogue.gaps(in: packet).isEmpty)
            let carried = try #require(packet.carries.first)
            let bytes = packet.tree.withBytes(ofNode: carried.contentNodes.lowerBound) { Array($0[CPGMulticast.prefixCount...]) }
            messages.append(try bytes.withUnsafeBytes { try PacemakerMessage(reading: $0) })
        }
        #expect(
            notes == [
                "Pacemaker: node2 to all: st_op=poke", "Pacemaker: node2 to node2: crm_task=hello",
                "Pacemaker: node1 to all: st_op=st_notify st_target=node2 st_device_action=reboot st_delegate=node1",
            ]
        )
        #expect(messages.map(\.messageID) == [1, 1, 10])
        #expect(messages.allSatisfy { $0.text.first == UInt8(ascii: "<") && $0.text.last == 0 && Int($0.textSize) == $0.text.count })
    }

    /// Of anything else in a group nothing is claimed.
    @Test func others() throws {
        var bytes = [UInt8](repeating: 0, count: PacemakerMessage.prefixCount + 1)
        #expect(!bytes.withUnsafeBytes { PacemakerMessage.matches($0, .little) })
        (bytes[8], bytes[9], bytes[16], bytes[584]) = (0x51, 0x02, 1, 1)
        #expect(bytes.withUnsafeBytes { PacemakerMessage.matches($0, .little) })
        #expect(!bytes.withUnsafeBytes { PacemakerMessage.matches($0, .big) })
        #expect(!bytes.dropLast().withUnsafeBytes { PacemakerMessage.matches($0, .little) })
        // Compressed, another length counts.
        bytes[28] = 1
        #expect(!bytes.withUnsafeBytes { PacemakerMessage.matches($0, .little) })
    }
}
