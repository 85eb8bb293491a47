import Captures
import Dissection
import Glibc
import TestSupport
import Testing
import TotemSecurity
import WiresharkPlugin

/// Compares every field of the committed captures, as tshark shows it with the plugin, with our own decoder.
///
/// Both write PDML, with each field's name, position, bytes and displayed value. The comparison omits:
/// - encrypted packets, even those with an empty key, because Lua has no ciphers;
/// - packets inside ICMP errors, which Wireshark dissects and our decoder summarises in one line;
/// - the elements of Pacemaker's XML, which the plugin does not parse;
/// - the kernel DLM over TCP and SCTP, which Wireshark dissects itself;
/// - offsets in reassembled datagrams, which tshark counts from the start of the UDP header and we from its end.
@Suite(.enabled(if: TsharkWithPlugin.isInstalled, "tshark is not installed"))
struct PluginAgreementTests {
    @Test(
        .slow,
        arguments: TestSupport.captureNames(prefix: "cman/").sampled
            + TestSupport.captureNames(prefix: "constructed/cman")
    )
    func cman(_ capture: String) throws { try agree(on: capture) }

    /// The kernel's captures with messages that its userland port does not send.
    @Test(.slow, arguments: ["02-messages", "05-service-groups", "06-fence-domain"].sampled)
    func kernel(_ capture: String) throws { try agree(on: "kernel/\(capture).pcap") }

    /// The recordings of dlm_controld are encrypted: these are its messages in plain packets.
    @Test(.slow) func dlmControld() throws {
        try agree(onFile: "\(TestSupport.folder)/../Tests/Captures/dlm-controld.pcap")
    }

    @Test(.slow, arguments: TestSupport.captureNames(prefix: "openais/").sampled)
    func openais(_ capture: String) throws { try agree(on: capture) }

    @Test(.slow, arguments: TestSupport.captureNames(prefix: "corosync/").sampled)
    func corosync(_ capture: String) throws { try agree(on: capture) }

    /// Programs that no recording has.
    @Test(.slow) func redHatPrograms() throws {
        try agree(onFile: "\(TestSupport.folder)/../Tests/Captures/rhel5-programs.pcap")
    }

    @Test(
        .slow,
        arguments: [
            ("bridge/kernel-changes-sides.pcap", "bridge/kernel-changes-sides.key"),
            ("corosync/needle2.4-udpu-aes256-sha1-form.pcap", "corosync/keys/authkey-256.bin"),
            ("openais/wt-f5586a7-secauth-form3.pcap", "openais/wt-f5586a7-secauth-form3.authkey"),
            ("openais/cman0-06267550e-join3.pcap", nil),
        ] as [(String, String?)]
    )
    func decrypted(_ capture: String, _ key: String?) throws {
        let folder = try TemporaryFolder()
        let writer = try PcapngWriter(privatePath: "\(folder.path)/plain.pcapng")
        let reader = try PacketReader(path: TestSupport.path(of: capture))
        let keys = try key.map { [try SecurityKeyFile.load(path: TestSupport.path(of: $0)).key] }
        var dissector = PacketDissector(keys: keys ?? [])
        dissector.interest = DecryptedFrames.interest
        let dissection = Dissection()
        var frames = DecryptedFrames()
        while let packet = try reader.next() {
            dissector.dissect(packet, into: dissection)
            try frames.withFrame(for: packet, dissection) { try writer.write($0, from: nil) }
        }
        #expect(frames.decrypted > 0 && frames.stillEncrypted == 0)
        try agree(onFile: writer.path)
        withExtendedLifetime(folder) {}
    }

    private func agree(on capture: String) throws { try agree(onFile: TestSupport.path(of: capture)) }

    private func agree(onFile path: String) throws {
        let (theirs, complaints) = try TsharkWithPlugin.packets(of: path)
        #expect(complaints.isEmpty, "\(complaints.prefix(3))")
        let ours = try Self.packets(of: path)
        #expect(ours.count == theirs.count && !ours.isEmpty)
        var differences: [String] = []
        for (index, (own, other)) in zip(ours, theirs).enumerated() {
            guard let own, own != other else { continue }
            let same = zip(own, other).prefix { $0 == $1 }.count
            let (first, second) = (own.dropFirst(same).first, other.dropFirst(same).first)
            differences.append(
                "frame \(index + 1): we have \(first?.description ?? "no more"), tshark \(second?.description ?? "no more")"
            )
        }
        #expect(differences.isEmpty, "\(differences.count) of \(ours.count) frames differ, as \(differences[0])")
    }

    private static let xmlFields = ["operation", "section", "feature_set", "cib_feature_set", "schema", "item"]
        .map { "pacemaker.\($0)" }

    /// Our fields of each packet; nil for packets that are left out.
    private static func packets(of capture: String) throws -> [[ShownField]?] {
        let reader = try PacketReader(path: capture)
        var dissector = PacketDissector(source: reader)
        let dissection = Dissection()
        var renderer = PDMLRenderer(captureFile: capture)
        var parser = PDMLParser()
        var text = TextBuffer()
        var packets: [[ShownField]?] = []
        while let packet = try reader.next() {
            dissector.dissect(packet, into: dissection)
            guard dissection.content.kind == .datagram,
                !dissection.tree.runs.contains(where: { $0.origin == .decrypted })
            else {
                packets.append(nil)
                continue
            }
            text.removeAll()
            renderer.append(dissection, to: &text)
            parser.read(text.bytes)
            var fields = parser.packets.removeLast()
            fields.removeAll { field in xmlFields.contains { field.name.hasPrefix($0) } }
            // Wireshark allows one type for each name, and later generations have node ids in these fields.
            for (index, field) in fields.enumerated() where dissection.dialect == .totem2005 {
                guard field.name.hasSuffix(".aru_addr") || field.name.hasSuffix(".ring_id.rep") else { continue }
                fields[index].show = UInt32(field.value, radix: 16).map { "\($0)" } ?? field.show
            }
            if dissection.content.fragments > 1 {
                for index in fields.indices { fields[index].place = nil }
            }
            packets.append(fields)
        }
        return packets
    }
}

/// The plugin itself.
@Suite struct PluginTextTests {
    /// Only JOIN_REP sets the last id, and no reply sets the level.
    @Test(.slow) func unsetFieldsFollowTheMessage() {
        let lines = TsharkWithPlugin.text.split(separator: "\n")
        for name in ["global_lastid", "global_sgid"] {
            let steps = lines.filter { $0.contains("(\"\(name)\"") }
            #expect(steps.contains { $0.contains("PADDING") } && steps.contains { !$0.contains("PADDING") }, "\(name)")
        }
    }

    /// Users compare their installed plugin with the output of a new version.
    @Test(.slow) func sameEveryTime() {
        #expect(WiresharkPlugin.lua() == TsharkWithPlugin.text)
    }
}
