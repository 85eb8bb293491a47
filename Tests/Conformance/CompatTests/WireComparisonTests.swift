import Captures
import Dissection
import EngineKit
import Fixtures
import TestSupport
import Testing
import WireFormat

@testable import CompatWire

@Suite struct WireComparisonTests {
    private let stock: AlteredCapture

    init() throws { stock = try AlteredCapture() }

    private func first(_ altered: AlteredCapture) throws -> WireChange {
        try #require(stock.compared(with: altered).changes.first)
    }

    private func traffic(of name: String) throws -> Traffic {
        var reader = TrafficReader(capture: name, nodes: [1, 2, 3])
        let fixture = try FixtureCatalogue(directory: TestSupport.folder + "/..").fixture(name)
        try CaptureReading.forEachPacket(of: fixture) { packet in
            reader.read(packet, from: (packet.content.source?.ipv4Number ?? 0) & 0xFF, step: "") { _ in "stock" }
        }
        return try #require(reader.traffic["stock"])
    }

    @Test(arguments: ["corosync-2/needle2.4-udp-kill", "corosync-3/3.1.7-knet-aes256-sha256-form"])
    func anotherDialectOrCipherIsTheOnlyChange(fixture name: String) throws {
        let comparison = WireComparison(
            old: .init(build: "old", traffic: try traffic(of: name)),
            new: .init(build: "new", traffic: try traffic(of: "corosync-3/3.1.7-knet-form"))
        )
        #expect(comparison.changes.map(\.kind) == [.format])
    }

    @Test(arguments: [
        "corosync-2/needle2.4-udp-kill", "corosync-3/3.1.7-knet-loss", "corosync-3/3.1.7-knet-partition",
        "corosync-3/3.1.7-udp-recovery", "corosync-3/3.1.7-udpu-stop", "corosync-3/3.1.7-udpu-pause",
        "corosync-3/3.1.7-knet-aes256-sha256-form", "corosync-3/3.1.7-udpu-confver", "corosync-3/3.1.7-udpu-cpg",
    ])
    func releasedBuildsBreakNoRule(fixture name: String) throws {
        let traffic = try traffic(of: name)
        #expect(traffic.conforming["token"] != nil)
        #expect(traffic.deviating.values.flatMap(\.values).map { "frame \($0.message.frame): \($0.kind)" } == [])
    }

    @Test func anotherPortIsNamed() throws {
        #expect(try first(stock.sending(to: 5407)).summary == "the UDP port is 5407 from new, but 5405 from old")
    }

    @Test func aCompressionIsNamed() throws {
        let plain = try traffic(of: "corosync-3/3.1.7-knet-form")
        var compressed = plain
        compressed.compressions[2] = plain.shortest("data")
        let comparison = WireComparison(
            old: .init(build: "old", traffic: plain),
            new: .init(build: "new", traffic: compressed)
        )
        #expect(comparison.changes.map(\.summary) == ["the compression is lz4 from new, but none from old"])
    }

    @Test func paddingIsNoDifference() {
        #expect(stock.compared(with: stock.changing(.nodeinfo) { $0[5] ^= 0xFF }).changes.isEmpty)
    }

    @Test func anInsertedFieldIsShownWithTheBytesOfBothBuilds() throws {
        let change = try first(stock.changing(.nodeinfo) { $0.insertZeros(8, at: 24) })
        #expect(change.summary.hasPrefix("votequorum.nodeinfo is 8 bytes longer from new"))
        #expect(change.kind == .layout && change.field == "expected_votes" && change.offset == 24)
        #expect(change.excerpts.map { "\($0.build) \($0.length) \($0.bytes.prefix(2))" } == ["old 32 03", "new 40 00"])
        #expect(change.excerpts[0].frame == change.excerpts[1].frame)
    }

    @Test func anAppendedFieldIsRecognisedOnEitherSide() throws {
        let longer = stock.changing(.nodeinfo) { $0.insertZeros(8, at: 32) }
        #expect(stock.compared(with: longer).changes.map(\.kind) == [.appended])
        #expect(longer.compared(with: stock).changes.first?.summary.contains("8 bytes longer from old") == true)
        #expect(longer.compared(with: longer).changes.map(\.kind) == [.unknown])
    }

    @Test(arguments: ["token", "join", "commit-token", "mcast", "merge-detect"])
    func aLongerTotemMessageIsNamed(name: String) throws {
        let changes = stock.compared(with: stock.changing(name) { $0.insertZeros(4, at: 17) }).changes
        #expect(changes.map(\.message) == [name])
        #expect(changes.first?.summary.hasPrefix("\(name) is 4 bytes longer from new") == true)
    }

    @Test func aFieldBeforeThePayloadIsFoundByTheLengths() throws {
        let cpg = try AlteredCapture("cpg")
        let altered = cpg.changing(.cpgMcast) { $0.insertZeros(8, at: min(184, $0.count)) }
        let change = try #require(cpg.compared(with: altered).changes.first)
        #expect(change.summary.hasPrefix("cpg.mcast is 8 bytes longer from new"))
        #expect(change.kind == .layout && change.offset == 184)
    }

    @Test func swappedValuesAreCompared() throws {
        let change = try first(stock.changing(.nodeinfo) { $0.swapWords(at: 20) })
        #expect(change.summary == "votequorum.nodeinfo: votes is 3 from new, but 1 from old")
    }

    @Test func swappedCountersViolateTheProtocol() {
        let sequenceOffset = 13
        let comparison = stock.compared(with: stock.changing("token") { $0.swapWords(at: sequenceOffset) })
        #expect(comparison.protocolViolation?.field == "token_seq")
        #expect(stock.compared(with: stock.changing("token") { $0 += [0, 0] }).protocolViolation == nil)
    }

    @Test(arguments: [0, 3] as [UInt8]) func aPlainMessageMayBeMarkedWithZero(mark: UInt8) {
        let offset = AlteredCapture.typeOffset + 1
        let changed = stock.changing("mcast") { if $0[offset] == 2 { $0[offset] = mark } }
        #expect(stock.compared(with: changed).protocolViolation?.field == (mark == 0 ? nil : "encapsulated"))
    }

    @Test func aMessageMustHaveTheLengthThatItAnnounces() {
        let sizeOffset = 8
        #expect(stock.traffic.wrongLength == nil)
        #expect(stock.changing(.nodeinfo) { $0 += [0, 0] }.traffic.wrongLength == nil)
        let wrong = stock.changing(.nodeinfo) { $0[sizeOffset] += 8 }.traffic.wrongLength
        #expect(wrong?.hasPrefix("a votequorum.nodeinfo of 32 bytes whose header.size is 40") == true)
    }

    @Test func aRenumberedMessageKeepsItsName() throws {
        let unknown = try first(stock.changing(.cpgDownlist) { $0[0] = 9 })
        #expect(unknown.summary == "cpg.downlist has an unknown header.id from new")
        let taken = try first(stock.changing("commit-token") { $0[AlteredCapture.typeOffset] = 5 })
        #expect(taken.summary == "commit-token has the type of hold-cancel from new")
    }

    /// Every mcast is garbled, and every token has grown to the length of some sound mcast.
    @Test func anEqualLengthIsNoRenumbering() throws {
        let lengths = try #require(stock.traffic.conforming["mcast"]).keys
        let garbled = stock.changing("mcast") { $0.insertZeros(4, at: 17) }
        for length in lengths {
            let altered = garbled.changing("token") { $0.insertZeros(length - $0.count, at: 17) }
            #expect(!stock.compared(with: altered).changes.map(\.kind).contains(.renumbered))
        }
    }

    @Test(arguments: [-45, 45]) func oneWrongMessageIsNoChangeOfTheLayout(growth: Int) throws {
        let cpg = try AlteredCapture("cpg")
        let altered = cpg.changing("mcast") { packet in
            guard packet.count > 1000 else { return }
            if growth < 0 { packet.removeLast(-growth) } else { packet.insertZeros(growth, at: packet.count) }
        }
        let summary = "mcast from new: it is 45 bytes \(growth < 0 ? "shorter" : "longer") than its messages"
        #expect(cpg.compared(with: altered).changes.first?.summary == summary)
    }

    @Test func aLongerHeaderIsTheOnlyChange() throws {
        let names = ["token", "join", "commit-token", "mcast", "merge-detect", "hold-cancel"]
        let altered = names.reduce(stock) { $0.changing($1) { $0.insertZeros(4, at: 13) } }
        let summaries = stock.compared(with: altered).changes.map(\.summary)
        #expect(summaries == ["the header in Totem's messages is 4 bytes longer from new"])
    }

    @Test func paddingIsNamedButIsNoChange() throws {
        let needle = try AlteredCapture("cpg", version: "needle2.4")
        let padded = needle.changing("mcast") { if $0.count > 1000 { $0.append(0) } }
        #expect(
            padded.compared(with: needle).padding?.summary.hasPrefix("mcast from old has 1 byte of padding") == true
        )
        #expect(padded.compared(with: needle).changes.isEmpty)
        #expect(padded.compared(with: padded).padding == nil)
    }

    @Test func theOrderOfTheSynchronisationIsCompared() throws {
        let change = try first(stock.exchanging(.cmapMcast, .nodeinfo))
        #expect(change.summary.hasSuffix("votequorum, cpg, cmap from new, but cmap, cpg, votequorum from old"))
    }

    @Test(arguments: 0..<4 as Range<UInt64>)
    func garbageIsReportedWithinBounds(seed: UInt64) {
        var random = RandomSource(seed: seed)
        var garbled = stock
        for name in ["token", "join", "commit-token", "mcast"] {
            garbled = garbled.changing(name) { packet in
                let offset = Int.random(in: packet.indices, using: &random)
                switch Int.random(in: 0..<4, using: &random) {
                case 0: packet.removeSubrange(offset...)
                case 1: packet.insertZeros(Int.random(in: 1...40, using: &random), at: offset)
                default: packet[offset] = UInt8.random(in: 0...255, using: &random)
                }
            }
        }
        let names = stock.compared(with: garbled).changes.map(\.message)
        #expect(names.contains("token") && Set(names).count == names.count)
        #expect(garbled.traffic.deviating.values.allSatisfy { $0.count <= Traffic.exampleLimit })
    }
}
