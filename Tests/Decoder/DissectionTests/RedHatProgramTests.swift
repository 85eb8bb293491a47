import Dissection
import Testing
import TotemWire
import WireFormat

/// Messages of RHEL 5's groupd and rgmanager over openais, in packets constructed from their sources.
@Suite struct RedHatProgramTests {
    @Test func whatTheySay() throws {
        var notes: [String] = []
        try SmallCaptures.dissect(["rhel5-programs.pcap"]) { packet in
            #expect(packet.problems.isEmpty && DisplayFilterTests.catalogue.gaps(in: packet).isEmpty)
            notes += packet.notes.strings.filter { $0.hasPrefix("groupd") || $0.hasPrefix("rgmanager") }
        }
        #expect(
            notes == [
                "groupd: fence default stopped for the failure of node 3",
                "groupd: fence default started for the failure of node 3",
                "rgmanager: start service:web, node 2", "rgmanager: start service:web, node 1, result -10",
            ]
        )
    }

    /// Messages of other programs are left alone.
    @Test func others() {
        func isNotice(_ bytes: [UInt8]) -> Bool { bytes.withUnsafeBytes { GroupdNotice.matches($0) } }
        var notice = [UInt8](repeating: 0, count: GroupdNotice.size)
        #expect(!isNotice(notice))
        (notice[0], notice[12]) = (1, 2)
        #expect(isNotice(notice) && !isNotice(notice + [0]) && !isNotice(notice.dropLast()))
        // Application messages sent through groupd have no version.
        notice[12] = 4
        #expect(!isNotice(notice))
        let request = [UInt8](repeating: 0, count: RgmanagerRequest.size)
        #expect(!request.withUnsafeBytes { RgmanagerRequest.matches($0) })
    }
}
