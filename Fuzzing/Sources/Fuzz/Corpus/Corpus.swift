import Captures
import CmanWire
import Dissection
import Foundation
import TotemWire
import WireFormat

/// Writes the seed corpus from the captures in a directory: one packet per capture and length, in steps of 16 bytes.
struct Corpus {
    let captures: String
    let folder: String

    func write() throws {
        for path in try FileManager.default.subpathsOfDirectory(atPath: captures).sorted()
        where path.hasSuffix(".pcap.gz") {
            try takeFrames(of: path)
            try takeDatagrams(of: path)
            if Self.isOfCman(path) { try takeConversation(of: path) }
            if path.contains("dlm") { try takeRecords(of: path) }
            if path.contains("sctp") { try takeAssociation(of: path) }
            if path.contains("3.1.7-knet-"), !path.contains("aes") { try takeLinks(of: path) }
            if path.contains("needle2.4-udpu-") || path.contains("3.1.7-udpu-") { try takeRing(of: path) }
        }
        for (number, seed) in TotemNodeTarget().seeds().enumerated() { try write(seed, "totem-node", "\(number)") }
        try write(GatewayTarget.seed, "gateway", "constructed")
        try write(ResumeTarget.seed, "resume", "constructed")
        try write(ResumeTarget.checkpointSeed, "resume", "checkpoint")
        try write(ResumeTarget.journalSeed, "resume", "journal")
        try write(Array(StandbyTarget.seed.utf8), "standby", "constructed")
        try write(DLMSeed.bytes, "dlm", "constructed")
        for (number, seed) in AgentTarget.seeds.enumerated() { try write(Array(seed.utf8), "agent", "\(number)") }
        for (ring, pacemaker) in [
            ("2.4.6-whole", "2.1.5-failed-action"), ("3.1.7-whole", "3.0.0-healthy"),
            ("3.1.7-device-voting", "3.0.0-unclean"),
        ] {
            let files = ["cmapctl-\(ring)", "quorumtool-\(ring)", "crm_mon-\(pacemaker)"].map {
                URL(fileURLWithPath: "\(captures)/tools/\($0).txt")
            }
            try write(try files.flatMap { try Data(contentsOf: $0) + [0] }, "tools", ring)
        }
        try write(Array(CIBTarget.seed.utf8), "cib", "constructed")
        try write(Array(Data(base64Encoded: CIBTarget.compressedSeed) ?? Data()), "cib", "compressed")
        let cases = URL(fileURLWithPath: "\(captures)/../lab/conversion/cases")
        for file in try FileManager.default.contentsOfDirectory(at: cases, includingPropertiesForKeys: nil) {
            try write(Array(Data(contentsOf: file)), "cluster-conf", file.lastPathComponent)
        }
        try write(Array(ScenarioTarget.seed.utf8), "scenario", "constructed")
        try write(Array(UserSettingsTarget.seed.utf8), "user-settings", "constructed")
        try write(Array(LogsTarget.seed.utf8), "logs", "constructed")
        try write(QuorumDeviceTarget.seed, "qdevice", "constructed")
        try write(Array(PacemakerXMLTarget.seed.utf8), "pacemaker-xml", "constructed")
        for name in ["relay.pcap", "pacemaker-bzip2.pcap"] { try takeFrames(of: "../Tests/Captures/\(name)") }
        for type in UInt8(1)...18 {
            try write([3, 0, 1, 0, 1, 0, type] + [UInt8](repeating: 0, count: 1153), "dlm-controld", "\(type)")
        }
    }

    private static func isOfCman(_ path: String) -> Bool { path.hasPrefix("cman/") || path.hasPrefix("kernel/") }

    /// One record of the DLM of each kind.
    private func takeRecords(of path: String) throws {
        let reader = try PacketReader(path: "\(captures)/\(path)")
        var dissector = PacketDissector(source: reader)
        let dissection = Dissection()
        while let packet = try reader.next() {
            dissector.dissect(packet, into: dissection)
            guard dissection.dialect == nil, let record = dissection.carries.first else { continue }
            try write(
                dissection.tree.withBytes(ofNode: record.nodes.lowerBound) { Array($0) },
                "dlm",
                "\(fileName(path))-\(record.message)"
            )
        }
    }

    /// The SCTP packets of a capture, in parts, without their Ethernet and IPv4 headers.
    private func takeAssociation(of path: String) throws {
        let reader = try PacketReader(path: "\(captures)/\(path)")
        var packets: [[UInt8]] = []
        while let packet = try reader.next() { packets.append(Array(packet.bytes.dropFirst(34))) }
        for start in stride(from: 0, to: packets.count, by: 20) {
            try write(PacketRun.bytes(of: Array(packets[start...].prefix(20))), "sctp", "\(fileName(path))-\(start)")
        }
    }

    private func write(_ bytes: [UInt8], _ target: String, _ name: String) throws {
        try FileManager.default.createDirectory(atPath: "\(folder)/\(target)", withIntermediateDirectories: true)
        // Foundation would flush each of these files to the disk, which takes minutes in all.
        guard let file = fopen("\(folder)/\(target)/\(name)", "w") else { throw CocoaError(.fileWriteUnknown) }
        let written = fwrite(bytes, 1, bytes.count, file)
        guard fclose(file) == 0, written == bytes.count else { throw CocoaError(.fileWriteUnknown) }
    }

    private func fileName(_ path: String) -> String { path.replacingOccurrences(of: "/", with: "-") }

    /// The first frames, as a run for the decoder and as a file for the readers.
    private func takeFrames(of path: String) throws {
        let name = fileName(path)
        let reader = try PacketReader(path: "\(captures)/\(path)")
        var frames: [[UInt8]] = []
        while frames.count < 40, let packet = try reader.next() { frames.append(Array(packet.bytes)) }
        try write([0] + PacketRun.bytes(of: frames), "dissector", name)
        try FileManager.default.createDirectory(atPath: "\(folder)/capture", withIntermediateDirectories: true)
        let writer = try CaptureWriter(path: "\(folder)/capture/\(name).pcap", linkType: .ethernet)
        for (index, frame) in frames.prefix(10).enumerated() {
            try frame.withUnsafeBytes {
                try writer.write(
                    CapturedPacket(
                        frame: index + 1,
                        time: Int64(index),
                        linkType: .ethernet,
                        originalLength: frame.count,
                        bytes: $0
                    )
                )
            }
        }
    }

    /// Parts of a conversation, with messages a millisecond apart: once from its members, and once from non-members.
    private func takeConversation(of path: String) throws {
        let datagrams = try CaptureFile.datagrams(atPath: "\(captures)/\(path)")
        for (part, start) in stride(from: 0, to: datagrams.count, by: 40).enumerated() {
            let steps = datagrams[start...].prefix(40).map { datagram -> [UInt8] in
                let host = UInt8(truncatingIfNeeded: datagram.source.address.ipv4Number ?? 1) &- 1
                return [host & 3 | 0x1C, 3] + datagram.payload
            }
            for kind in [0, 1] as [UInt8] {
                try write([kind] + PacketRun.bytes(of: steps), "cman-node", "\(fileName(path))-\(part)-\(kind)")
            }
        }
    }

    /// Parts of a ring's traffic, as if one relay received all of it.
    private func takeRing(of path: String) throws {
        let isOld = path.contains("needle")
        let datagrams = try CaptureFile.datagrams(atPath: "\(captures)/\(path)")
        for (part, start) in stride(from: 0, to: min(datagrams.count, 400), by: 40).enumerated() {
            let packets = datagrams[start...].prefix(40).map { datagram -> [UInt8] in
                let sender = UInt8(truncatingIfNeeded: datagram.source.address.ipv4Number ?? 1) &- 1
                // Strip the envelope, which corosync 2 also puts around plaintext packets.
                return [isOld ? 0 : UInt8(part % 2 + 1), sender % 3]
                    + (isOld ? Array(datagram.payload.dropFirst(4)) : datagram.payload)
            }
            try write(PacketRun.bytes(of: packets), "relay", "\(fileName(path))-\(part)")
        }
    }

    /// Parts of the traffic between knet hosts, as if all of it came from one of two hosts.
    private func takeLinks(of path: String) throws {
        let datagrams = try CaptureFile.datagrams(atPath: "\(captures)/\(path)").filter { $0.payload.count > 6 }
        for (part, start) in stride(from: 0, to: min(datagrams.count, 400), by: 40).enumerated() {
            let steps = datagrams[start...].prefix(40).map { datagram -> [UInt8] in
                var packet = datagram.payload
                packet.replaceSubrange(2..<4, with: [0, 2])
                return [0] + packet
            }
            try write([UInt8(part % 3)] + PacketRun.bytes(of: steps), "knet-node", "\(fileName(path))-\(part)")
        }
    }

    private func takeDatagrams(of path: String) throws {
        let name = fileName(path)
        var seen: Set<Int> = []
        var knet: [[UInt8]] = []
        for datagram in try CaptureFile.datagrams(atPath: "\(captures)/\(path)")
        where seen.insert(datagram.payload.count / 16).inserted {
            let payload = datagram.payload
            let file = "\(name)-\(payload.count)"
            if Self.isOfCman(path) {
                for generation in CmanGeneration.allCases {
                    try write([generation.rawValue] + payload, "cman", "\(file)-\(generation.name)")
                }
                continue
            }
            for index in TotemGeneration.allCases.indices {
                try write([UInt8(index)] + payload, "totem", "\(file)-\(index)")
            }
            try write([1] + payload, "security", file)
            if payload.count > 200 {
                // The approximate offset of service messages, which is good enough for a seed.
                for group in 0..<3 {
                    try write([4, UInt8(group), 0] + payload.dropFirst(100), "services", "\(file)-\(group)")
                }
            }
            if knet.count < 20 { knet.append(payload) }
        }
        if path.contains("knet") { try write(PacketRun.bytes(of: knet), "knet", name) }
    }
}
