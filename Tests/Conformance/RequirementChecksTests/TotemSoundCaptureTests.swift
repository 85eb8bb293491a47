import Captures
import EngineKit
import Fixtures
import Foundation
import RequirementChecks
import Simulation
import TestSupport
import Testing
import TotemSecurity

/// No stored capture of real daemons or bridges breaks a requirement of Totem or its services, whatever it has missed.
@Suite struct TotemSoundCaptureTests {
    private static let root = "\(TestSupport.folder)/.."
    private static let names = ["captures", "Tests/Captures"].flatMap { folder in
        let files = (try? FileManager.default.subpathsOfDirectory(atPath: "\(root)/\(folder)")) ?? []
        return files.filter { $0.contains(".pcap") && $0.isOfTotem }.sorted().map { "\(folder)/\($0)" }
    }

    /// The captures that show a faulty sender.
    private static let known: [String: Set<String>] = [
        // Test members that are incomplete on purpose (docs/protocol/totem-member.md).
        "3.1.7-udpu-foreign-build": ["SRP-5.4-1", "SVC-7.1-3", "TOTEM-4.1-1"],
        "3.1.7-udpu-foreign-none": ["SVC-7.1-3", "TOTEM-4.1-1"],
        "3.1.7-udpu-foreign-sync": ["SRP-5.4-1", "SVC-7.2-4", "SVC-7.3-1", "TOTEM-4.1-1"],
        "cman2-02a34df25-foreign-silent": ["AIS-3-1", "SVC-7.1-1"],
        "cman2-02a34df25-foreign-transition": ["SVC-7.1-1"],
        "cman2-02a34df25-foreign-unknown-id-silent": ["SVC-7.1-1"],
        "wt-f5586a7-foreign-barriers-clm": ["SVC-7.1-1"],
        "wt-f5586a7-foreign-silent": ["SVC-7.1-1"],
        "member-blocks-cpg": ["SVC-7.1-3"],
        // Changed daemons, and altered or constructed packets (Tests/Captures/README.md).
        "always-quorate": ["SVC-7.3-2"], "never-quorate": ["SVC-7.3-2"], "exchanged-flags": ["SVC-7.3-2", "SVC-7.3-3"],
        "relative-requests": ["TOTEM-4.1-1"], "knet-checksums": ["TOTEM-6.1-2"],
        "host1": ["TOTEM-4.1-1"], "host2": ["TOTEM-4.1-1"], "token-whole": ["TOTEM-4.1-1"],
        // The proxies of this bridge do not set QUORATE.
        "restarts-and-kill": ["SVC-7.3-2"],
        // Two hosts have the same node id, which a part of the capture need not show.
        "duplicate-id": ["TOTEM-4.5-1"], "stranger-aborts-node": ["TOTEM-4.2-1"],
    ]

    private func stem(_ name: String) -> String { name.components(separatedBy: ".pcap")[0] }

    private func frames(of name: String) throws -> JudgedFrames {
        let folder = name.split(separator: "/").dropLast().joined(separator: "/")
        let own = [stem(name) + ".key", stem(name) + ".authkey", folder + "/authkey", folder + "/authkey.bin"]
        let common = ["authkey-256.bin", "authkey14-128ascii.bin", "authkey14-127ascii-nul.bin"]
        let files = (own + common.map { "captures/corosync/keys/\($0)" }).map { "\(Self.root)/\($0)" }
        let keys = try CaptureReading.loadKeys(files.filter { FileManager.default.fileExists(atPath: $0) })
        return try JudgedFrames(path: "\(Self.root)/\(name)", keys: keys + [SecurityKey(clusterName: "oacluster")])
    }

    private func culprits(in capture: JudgedFrames) -> [String: RequirementChecks.Violation] {
        let violations = capture.report().violations.filter { !$0.requirement.description.hasPrefix("CMAN-") }
        return Dictionary(violations.map { ("\($0.requirement) \($0.sender)", $0) }) { first, _ in first }
    }

    @Test(.slow, arguments: names)
    func whatTheCaptureMissesIsNoEvidence(_ name: String) throws {
        let whole = try frames(of: name)
        let own = culprits(in: whole)
        let known = Self.known[String(stem(name).split(separator: "/").last ?? "")] ?? []
        #expect(own.values.filter { !known.contains($0.requirement.description) }.map(\.description).sorted() == [])
        let count = whole.frames.count
        guard count > 0, known.isEmpty else { return }
        let budget = ProcessInfo.processInfo.environment["RINGBRIDGE_DEGRADED_FRAMES"].flatMap { Int($0) } ?? 6000
        let base = name.utf8.reduce(UInt64(0)) { $0 &* 31 &+ UInt64($1) }
        var found: [String: String] = [:]
        for round in 0..<max(1, budget / max(count, 1000)) {
            var random = RandomSource(seed: base &+ UInt64(round))
            var capture = whole
            let first = Bool.random(using: &random) ? 0 : Int.random(in: 0..<count, using: &random)
            let end = Bool.random(using: &random) ? count : Int.random(in: first..<count, using: &random)
            let losses: [Double] = [0, 0, 0.002, 0.01, 0.05, 0.2, 0.5]
            let loss = losses.randomElement(using: &random) ?? 0
            let snap = Int.random(in: 0..<5, using: &random) == 0 ? Int.random(in: 60...400, using: &random) : Int.max
            if Int.random(in: 0..<8, using: &random) == 0 { capture.keys = [] }
            capture.frames = whole.frames[first..<end].filter { _ in Double.random(in: 0..<1, using: &random) >= loss }
            for index in capture.frames.indices where capture.frames[index].bytes.count > snap {
                capture.frames[index].bytes.removeSubrange(snap...)
            }
            for (key, violation) in culprits(in: capture) where own[key] == nil {
                found["\(violation.requirement)"] = "round \(round), \(first)..<\(end), loss \(loss): \(violation)"
            }
        }
        #expect(found.values.sorted() == [])
    }

    @Test(.slow, arguments: (1...22 as ClosedRange<UInt64>).sampled)
    func resumedProxiesBreakNoRequirement(seed: UInt64) throws {
        let folder = try TemporaryFolder()
        let path = "\(folder.path)/resumes.pcap"
        let scenario = try #require(BridgedFamilies.all.first { $0.name == "bridge-kernel-resumes" })
        _ = try scenario.capture(seed: seed, path: path)
        #expect(culprits(in: try JudgedFrames(path: path)).values.map(\.description).sorted() == [])
        withExtendedLifetime(folder) {}
    }

    @Test(
        arguments: [
            "corosync/3.1.7-knet-form", "corosync/needle2.4-udpu-cpg", "openais/cman2-02a34df25-join3",
            "corosync/flatiron1.4-udp-recovery",
        ],
        0..<4 as Range<UInt64>
    )
    func garbledPacketsCrashNothing(_ name: String, seed: UInt64) throws {
        var random = RandomSource(seed: seed)
        var datagrams = Array(try TestSupport.datagrams(of: name + ".pcap").prefix(1500))
        for index in datagrams.indices where Int.random(in: 0..<6, using: &random) == 0 {
            guard let place = datagrams[index].payload.indices.prefix(200).randomElement(using: &random) else {
                continue
            }
            let value: UInt8? = [0, 1, 0x80, 0xFF, UInt8.random(in: 0...0xFF, using: &random)].randomElement(
                using: &random
            )
            datagrams[index].payload[place] = value ?? 0
            if Int.random(in: 0..<8, using: &random) == 0 { datagrams[index].payload.removeSubrange(place...) }
        }
        #expect(try JudgedFrames(datagrams).report().verdict == .bad)
    }
}

extension String {
    /// Whether the capture at this path is a readable recording that may have Totem.
    fileprivate var isOfTotem: Bool {
        !["cman/", "kernel/", "dlm/", "constructed/", "merge-b-cut"].contains { hasPrefix($0) }
    }
}
