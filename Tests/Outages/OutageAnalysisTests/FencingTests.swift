import Captures
import Dissection
import Reporting
import TestSupport
import Testing

@testable import OutageAnalysis
@testable import OutageCauses
@testable import OutageLedger
@testable import OutageViews

/// Why a node was fenced, from the messages of Pacemaker's daemons and cman.
@Suite struct FencingTests {
    private static func analysis(_ source: any PacketSource) throws -> CaptureAnalysis {
        var dissector = PacketDissector(source: source)
        dissector.interest = CaptureAnalysis.interest
        let dissection = Dissection()
        var analysis = CaptureAnalysis(inputs: source.inputs)
        while let packet = try source.next() {
            dissector.dissect(packet, into: dissection)
            analysis.process(dissection)
        }
        return analysis
    }

    @Test func whoWasFencedAndWhoAskedForIt() throws {
        let analysis = try Self.analysis(
            try PacketReader(path: "\(TestSupport.folder)/../Tests/Captures/pacemaker.pcap")
        )
        let fencing = try #require(analysis.findings().flatMap(\.consequences).first { $0.kind == .nodeFenced })
        #expect(
            fencing.text
                == "node 2 (node2) was fenced (reboot) by node 1 (node1), at the request of pacemaker-controld.50 on node 1 (node1)"
        )
        #expect(fencing.moment.frame == 3)
    }

    /// RHEL 5's cman announces fenced's result. In a capture in which node 3 dies, that announcement replaces a message
    /// of node 1 with the same length.
    @Test(arguments: [UInt8(1), 0]) func whatFencedHasDone(_ isNews: UInt8) throws {
        let device = Array("switched power outlet of node 3, rack 4, apc 7900".utf8.prefix(48))
        let message: [UInt8] = [11, isNews, 0, 0, 3, 0, 0, 0] + [UInt8](repeating: 0, count: 8) + device + [0]
        let source = try ChangedCapture("openais/cman2-02a34df25-death.pcap", frame: 228) { bytes in
            // Command, first_trans and cluster_id of its TRANSITION, and its version.
            let old: [UInt8] = [5, 0, 0xB4, 0xD3, 3, 0, 0, 0, 3, 0, 0, 0, 6, 0, 0, 0]
            let start = try #require(bytes.indices.first { bytes[$0...].starts(with: old) })
            bytes.replaceSubrange(start..<start + message.count, with: message)
        }
        let incident = try Self.analysis(source).findings().first {
            $0.consequences.contains { $0.kind == .nodeFenced }
        }
        guard isNews == 1 else {
            // The announcement is repeated for a node that has rejoined.
            #expect(incident == nil)
            return
        }
        let fencing = incident?.consequences.first { $0.kind == .nodeFenced }
        #expect(
            fencing?.text == "node 3 was fenced by node 1 with the device \(String(decoding: device, as: UTF8.self))"
        )
        #expect(
            incident?.hosts == [.node(3)] && incident?.consequences.contains { $0.kind == .membershipChanged } == true
        )
    }
}

/// A capture of which one frame has other bytes.
private final class ChangedCapture: PacketSource {
    private let reader: PacketReader
    private let frame: Int
    private let change: (inout [UInt8]) throws -> Void
    private let changed = UnsafeMutableRawBufferPointer.allocate(byteCount: PacketReader.frameLimit, alignment: 1)

    init(_ name: String, frame: Int, _ change: @escaping (inout [UInt8]) throws -> Void) throws {
        reader = try PacketReader(path: TestSupport.path(of: name))
        self.frame = frame
        self.change = change
    }

    deinit { changed.deallocate() }

    var interfaces: [CaptureInterface] { reader.interfaces }
    var inputs: [String] { reader.inputs }

    func receive() throws(CaptureError) -> PacketArrival {
        let arrival = try reader.receive()
        guard case .packet(var packet) = arrival, packet.frame == frame else { return arrival }
        var bytes = Array(packet.bytes)
        do { try change(&bytes) } catch { Issue.record(error) }
        changed.copyBytes(from: bytes)
        packet.bytes = UnsafeRawBufferPointer(rebasing: changed[..<bytes.count])
        return .packet(packet)
    }
}
