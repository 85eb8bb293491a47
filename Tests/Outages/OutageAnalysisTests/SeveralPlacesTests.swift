import Captures
import Dissection
import Reporting
import TestSupport
import Testing
import WireFormat

@testable import Crossing
@testable import OutageAnalysis
@testable import OutageCauses
@testable import OutageLedger
@testable import OutageViews

/// The same traffic recorded by two hosts whose clocks differ.
@Suite struct SeveralPlacesTests {
    static let hosts = (IPAddress(ipv4: 0x0A4D_0201), IPAddress(ipv4: 0x0A4D_0202))
    static let second: Int64 = 1_000_000_000
    /// By how much the second host's clock is ahead, and how long a packet takes either way.
    static let ahead = 3 * second
    static let delay: Int64 = 200_000

    /// Writes both hosts' captures of an exchange of pings, of which every tenth fails to reach the second host.
    static func record(in folder: String) throws -> [String] {
        let paths = ["\(folder)/a.pcap", "\(folder)/b.pcap"]
        let writers = try paths.map { try CaptureWriter(path: $0) }
        for number in 0..<200 {
            let isForth = number % 2 == 0
            let (from, to) = isForth ? hosts : (hosts.1, hosts.0)
            let sent = second + Int64(number) * 10_000_000
            let time = isForth ? (sent, sent + delay + ahead) : (sent + delay, sent + ahead)
            // A ping of knet: node, link 0, the sender's clock, number, timed.
            let node: UInt8 = isForth ? 1 : 2
            let payload: [UInt8] =
                [1, 0x81, 0, node, 0, 0, 0] + [UInt8](repeating: UInt8(number), count: 16) + [0, UInt8(number), 1]
            try payload.withUnsafeBytes { bytes in
                try writers[0].write(bytes, from: Endpoint(from, 5405), to: Endpoint(to, 5405), time: time.0)
                if isForth, number % 20 == 10 {
                    // An unrelated packet takes its place, so that both hosts continue with the same identification.
                    let stranger = IPAddress(ipv4: 0x0A4D_0909)
                    return try writers[1].write(
                        bytes,
                        from: Endpoint(stranger, 9),
                        to: Endpoint(hosts.1, 9),
                        time: time.1
                    )
                }
                try writers[1].write(bytes, from: Endpoint(from, 5405), to: Endpoint(to, 5405), time: time.1)
            }
        }
        return paths
    }

    /// Writes what each of `count` hosts records of the pings that `isRecorded` by it. All come from the first host.
    private static func record(
        hosts count: Int,
        to destination: (_ number: Int) -> IPAddress,
        in folder: String,
        isRecorded: (_ host: Int, _ number: Int) -> Bool
    ) throws -> [String] {
        try (0..<count).map { host in
            let path = "\(folder)/\(host).pcap"
            let writer = try CaptureWriter(path: path)
            for number in 0..<200 {
                let payload: [UInt8] =
                    [1, 0x81, 0, 1, 0, 0, 0] + [UInt8](repeating: UInt8(number), count: 16) + [0, UInt8(number), 1]
                // An unrelated packet takes the place of one that is missing, which keeps the identifications in step.
                let isKept = isRecorded(host, number)
                try (isKept ? payload : [UInt8(host)]).withUnsafeBytes {
                    try writer.write(
                        $0,
                        from: isKept ? Endpoint(hosts.0, 5405) : Endpoint(IPAddress(ipv4: 0x0A4D_0909), 9),
                        to: Endpoint(destination(number), isKept ? 5405 : 9),
                        time: second + Int64(number) * 10_000_000 + Int64(host) * delay
                    )
                }
            }
            return path
        }
    }

    @Test func capturesAreAlignedIfTheyOverlapOnlyLate() throws {
        let folder = try TemporaryFolder()
        let paths = try Self.record(hosts: 2, to: { _ in Self.hosts.1 }, in: folder.path) { $0 == 0 || $1 >= 150 }
        let late = "\(folder.path)/late.pcap"
        let reader = try PacketReader(path: paths[1])
        let writer = try CaptureWriter(path: late, linkType: try #require(reader.interfaces.first).linkType)
        while let packet = try reader.next() {
            if packet.frame > 150 { try writer.write(packet) }
        }
        #expect(ClockAlignment.offsets(of: [paths[0], late], beginning: 20) == [0, -Self.delay])
    }

    @Test func theReceiversOfAMulticastAreComparedOnlyWithItsSender() throws {
        let folder = try TemporaryFolder()
        let group = IPAddress(ipv4: 0xEFC0_0001)
        let paths = try Self.record(hosts: 4, to: { $0 == 0 ? Self.hosts.1 : group }, in: folder.path) {
            $0 < 2 || $1 > 0
        }
        let source = MergedPackets(try paths.map { try PacketReader(path: $0) })
        let places = try RebuiltOutageTests.analysis(of: source, keys: []).places
        func count(_ one: Int, _ other: Int) -> Int? {
            let route = TrafficWatch.Route(source: Self.hosts.0, destination: group)
            return places.overlap(of: PlaceWatch.Flow(place: one, route: route, isLarge: false), with: other)?.count
        }
        #expect(count(0, 3) == 199)
        #expect(count(2, 3) == nil)
    }

    @Test func clocksAreAlignedAndLossesFound() throws {
        let folder = try TemporaryFolder()
        let paths = try Self.record(in: folder.path)
        let offsets = ClockAlignment.offsets(of: paths)
        #expect(offsets.count == 2 && offsets[0] == 0)
        let offset = try #require(offsets[1])
        #expect(abs(offset + Self.ahead) < 1000)

        let readers = try paths.map { try PacketReader(path: $0) }
        let source = MergedPackets([readers[0], AlignedPackets(readers[1], offset: offset)])
        var dissector = PacketDissector(source: source)
        dissector.interest = CaptureAnalysis.interest
        let dissection = Dissection()
        var analysis = CaptureAnalysis(inputs: source.inputs, clockOffsets: offsets)
        while let packet = try source.next() {
            dissector.dissect(packet, into: dissection)
            analysis.process(dissection)
        }
        let losses = analysis.transits(Roster(analysis), leavingOut: [])
        #expect(losses.map(\.route.source) == [Self.hosts.0, Self.hosts.1])
        #expect(losses.map(\.lost) == [10, 0])
        let delays = try #require(losses[0].delays)
        #expect(abs(delays.shortest - Self.delay) < 1000 && abs(delays.longest - Self.delay) < 1000)
        #expect(losses.map(\.shortestRoundTrip) == [2 * Self.delay, 2 * Self.delay])
        let findings = analysis.findings().map(\.finding)
        #expect(
            findings.contains { $0.subject == "clock" }
                && findings.flatMap(\.details).contains { $0.hasPrefix("10 of ") }
        )
    }
}
