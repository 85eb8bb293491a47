import Captures
import Dissection
import EngineKit
import Fixtures
import Foundation
import TestSupport
import Testing
import TotemSecurity
import WireFormat

/// `fixtures verify --capture`: another recording against the wire format of the stored one.
@Suite struct WireCheckTests {
    private static let small = "\(TestSupport.folder)/../Tests/Captures"
    private static let kernel = "cman-kernel/01-form-join-leave"
    private static let totem = "corosync-3/3.1.7-udpu-form"

    private func verify(_ name: String, _ captures: [String], keys: [String] = []) throws -> FixtureResult {
        FixtureVerifier().verify(try LibraryUnderTest.catalogue.fixture(name).with(captures: captures, keys: keys))
    }

    private func verify(_ name: String, against other: String) throws -> FixtureResult {
        let fixture = try LibraryUnderTest.catalogue.fixture(other)
        return try verify(name, fixture.settings.captures.map(fixture.path))
    }

    private func failure(_ result: FixtureResult) -> String {
        result.failures.first { $0.check == "wire" }?.outcome.text ?? ""
    }

    /// The failure after `change` is applied to every datagram that holds `message`, or only to those from `address`.
    private func failure(
        _ name: String,
        changing message: String,
        from address: String? = nil,
        _ change: (inout [UInt8]) -> Void
    ) throws -> String {
        let folder = try TemporaryFolder()
        defer { withExtendedLifetime(folder) {} }
        let path = folder.path + "/changed.pcap"
        let writer = try CaptureWriter(path: path)
        try CaptureReading.forEachPacket(of: LibraryUnderTest.catalogue.fixture(name)) { packet in
            guard packet.dialect != nil, let source = packet.content.sourceEndpoint,
                let destination = packet.content.destinationEndpoint
            else { return }
            var bytes = packet.tree.withBytes(ofRun: 0) { Array($0) }
            let isChosen = address.map { $0 == source.address.description } ?? true
            if packet.message.description == message, isChosen { change(&bytes) }
            guard !bytes.isEmpty else { return }
            try bytes.withUnsafeBytes { try writer.write($0, from: source, to: destination, time: packet.time) }
        }
        return failure(try verify(name, [path]))
    }

    @Test(
        .slow,
        arguments: [
            kernel, totem, "cman-5/02-join3-k", "cman-kernel/05-service-groups",
            "corosync-3/3.1.7-knet-aes256-sha256-form",
            "corosync-2/needle2.4-udpu-stop", "corosync-1/flatiron1.4-udp-form", "corosync-1/cman3-da8bc8bc-leave",
            "openais-0.80/cman2-02a34df25-join3", "totem-2005/cman0-06267550e-join3",
        ]
    )
    func everyMessageOfAReleasedBuildIsCompared(name: String) throws {
        let result = try verify(name, against: name)
        #expect(result.failures.isEmpty, "\(result.line)")
        #expect(!result.skips.contains { $0.check == "messages" }, "\(result.line)")
    }

    @Test(
        .slow,
        arguments: [
            (totem, "corosync-3/3.1.7-udp-form"), ("corosync-2/needle2.4-udp-stop", "corosync-2/needle2.4-udpu-stop"),
            ("cman-5/02-join3-k", "cman-5/03-leave-k"),
        ]
    )
    func anotherRecordingOfTheBuildPasses(name: String, other: String) throws {
        #expect(try verify(name, against: other).failures == [])
    }

    @Test func theLeaveMessageOfAnOlderBuildFails() throws {
        let library = try TemporaryFolder()
        defer { withExtendedLifetime(library) {} }
        let catalogue = FixtureCatalogue(directory: library.path)
        let stored = catalogue.capturesDirectory + "/stop.pcap.gz"
        try FileManager.default.createDirectory(atPath: catalogue.capturesDirectory, withIntermediateDirectories: true)
        try FileManager.default.copyItem(atPath: Self.small + "/stop.pcap.gz", toPath: stored)
        var proposal = try FixtureProposal(captures: [stored], keys: [], clusters: [], catalogue: catalogue)
        proposal.settings.shows = "node 2 stops"
        #expect(throws: FixtureError.self) { try proposal.write(as: "../stop", behaviourOnly: true) }
        #expect(try proposal.write(as: "stop", behaviourOnly: true).contains("sync.barrier"))
        let fixture = try catalogue.fixture("corosync-3/stop")
        let changed = fixture.with(captures: [Self.small + "/stop-changed.pcap.gz"], keys: [])
        let text = failure(FixtureVerifier().verify(changed))
        #expect(
            text.hasPrefix("join from the new build: system_from.nodeid is 0; expected the sender's node id (2 from")
        )
        #expect(!text.contains("]; "), "nothing else has changed")
    }

    @Test func aLongerHeaderOfKnetIsNamed() throws {
        let capture = Self.small + "/knet-checksums"
        let result = try verify(
            "corosync-3/3.1.7-knet-aes256-sha256-form",
            [capture + ".pcap.gz"],
            keys: [capture + ".key"]
        )
        #expect(failure(result).hasPrefix("knet's header has 10 bytes from the new build, but 6 from the stored build"))
        #expect(failure(result).contains("the data header after it is 4 bytes longer"))
    }

    @Test(.slow) func anotherVersionOfKnetIsNamed() throws {
        let expected = "knet's version is 2 from the new build, but 1 from the stored build [offset 0"
        #expect(try failure("corosync-3/3.1.7-knet-form", changing: "ping") { $0[0] = 2 }.hasPrefix(expected))

        let name = "corosync-3/3.1.7-knet-aes256-sha256-form"
        let fixture = try LibraryUnderTest.catalogue.fixture(name)
        let key = try #require(try CaptureReading.loadKeys(fixture.settings.keys.map(fixture.path)).first)
        let envelope = try KnetEnvelope(SecurityScheme(.knet, cipher: .aes256, hash: .sha256), key: key)
        let ping: [UInt8] = [2, 0x81, 0, 1] + [UInt8](repeating: 0, count: 22)
        var random = RandomSource(seed: 1)
        var sealed: [UInt8] = []
        try ping.withUnsafeBytes { try envelope.seal($0, salt: EnvelopeSalt(using: &random), into: &sealed) }
        #expect(try failure(name, changing: "ping") { $0 = sealed }.hasPrefix(expected))
    }

    @Test func swappedFieldsOfTheTokenFail() throws {
        let aru = 21..<25
        let text = try failure(Self.totem, changing: "token") { for index in aru { $0.swapAt(index, index + 4) } }
        #expect(text.hasPrefix("token from the new build: aru") && text.contains("from the stored build"))
    }

    @Test(.slow) func implausibleValuesInsideKnetAreNamed() throws {
        let knet = "corosync-3/3.1.7-knet-form"
        let totem = 14
        let target = try failure(knet, changing: "token") { $0[totem + 9] = 0 }
        #expect(target.hasPrefix("token from the new build: target_nodeid is 0"))
        let swapped = try failure(knet, changing: "token") { $0[totem + 45..<totem + 49].reverse() }
        #expect(swapped.hasPrefix("token from the new build: fcc is 0x"))
        let version = try failure(knet, changing: "token") { $0[totem + 2] = 4 }
        #expect(version.hasPrefix("Totem's version is 4 from the new build, but 3"))
    }

    @Test(.slow) func changesOfKernelCmanFail() throws {
        let command = 20
        let votes = try failure(Self.kernel, changing: "joinreq") { $0[command + 1] = 9 }
        #expect(votes.hasPrefix("cman.joinreq: votes is 9 from the new build, but 1 from the stored build"))
        let longer = try failure(Self.kernel, changing: "endtrans") { $0 += [0, 0, 0, 0] }
        #expect(longer.hasPrefix("cman.endtrans is 4 bytes longer"))
        let renumbered = try failure(Self.kernel, changing: "endtrans") { $0[command] = 99 }
        #expect(renumbered.hasPrefix("cman.endtrans has an unknown cmd"))
    }

    @Test func aSoundSenderHidesNoWrongOne() throws {
        let (name, third, command) = ("cman-5/02-join3-k", "10.77.1.3", 20)
        let members = try failure(name, changing: "hello", from: third) { $0.swapAt(command + 2, command + 3) }
        #expect(members.hasPrefix("cman.hello: members is 768 from the new build"))
        #expect(members.hasSuffix(", node 3]"))
        let version = try failure(name, changing: "joinreq", from: third) { $0[command + 12] = 4 }
        #expect(version.contains("major is 4"))
        #expect(version.contains(", node 3]"))
        #expect(try failure(name, changing: "ack", from: third) { $0 = [] } == "node 3 sends no cman.ack")
    }

    @Test(.slow) func whatCannotBeComparedDoesNotPass() throws {
        #expect(try failure(Self.totem, changing: "token") { $0[0] = 0x55 }.contains("fit no known dialect"))
        #expect(try failure(verify(Self.totem, [Self.small + "/knet-ctr.pcap.gz"])).contains("--key"))
        #expect(try failure(verify(Self.totem, against: "corosync-3/3.1.7-knet-form")).contains("knet, no crypto"))
        let idle = try verify(Self.totem, against: "corosync-3/3.1.7-udpu-idle")
        #expect(failure(idle).hasPrefix("the new capture has no"))
        #expect(idle.line.contains("only in the stored capture"))
    }
}
