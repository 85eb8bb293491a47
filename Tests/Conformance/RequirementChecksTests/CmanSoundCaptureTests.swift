import Captures
import EngineKit
import Fixtures
import Foundation
import RequirementChecks
import TestSupport
import Testing

/// No capture of real daemons, kernels or bridges breaks a requirement of kernel cman, whatever it has missed.
@Suite struct CmanSoundCaptureTests {
    private static let names = ["cman", "kernel", "bridge", "../Tests/Captures/bridge"].flatMap { folder in
        let files = (try? FileManager.default.contentsOfDirectory(atPath: "\(TestSupport.folder)/\(folder)")) ?? []
        return files.filter { $0.contains(".pcap") }.sorted().map { "\(folder)/\($0)" }
    }

    /// The captures that show a faulty sender on purpose, or a defect of docs/protocol/daemon-defects.md.
    /// Their fixtures name the requirements in `skips`.
    private static let known: [String: Set<String>] = {
        let fixtures =
            (try? FixtureCatalogue(directory: "\(TestSupport.folder)/..").fixtures(matching: ["cman-", "bridge/"]))
            ?? []
        return fixtures.reduce(into: [:]) { known, fixture in
            for capture in fixture.settings.captures { known[capture] = Set(fixture.settings.skips.keys) }
        }
    }()

    /// Which of Ringbridge's own departures from the requirements a part of a capture shows depends on where it is cut.
    private static func excused(in name: String) -> Set<String> {
        guard name.contains("bridge") else { return known[name] ?? [] }
        // A bridge that takes over has a counter of its own, its pings overlap, and the demo's timers are short.
        return Set(known.filter { $0.key.contains("bridge") }.values.joined()).union([
            "CMAN-2.4-1", "CMAN-2.4-2", "CMAN-5.4-6",
        ])
    }

    private func unexpected(_ capture: CmanFrames, _ name: String) -> [String] {
        let known = Self.known[name] ?? Self.excused(in: name)
        return capture.violations().filter { !known.contains($0.requirement.description) }.map(\.description)
    }

    @Test(.slow, arguments: names)
    func aWholeCaptureIsSound(_ name: String) throws {
        let found = unexpected(try CmanFrames(path: "\(TestSupport.folder)/\(name)"), name)
        #expect(found == [])
    }

    @Test(.slow, arguments: names)
    func whatTheCaptureMissesIsNoEvidence(_ name: String) throws {
        let whole = try CmanFrames(path: "\(TestSupport.folder)/\(name)")
        let seeds = ProcessInfo.processInfo.environment["RINGBRIDGE_CMAN_SEEDS"].flatMap { Int($0) } ?? 20_000
        let own = Self.excused(in: name)
        var found: [String: String] = [:]
        for seed in 0..<max(2, seeds / max(whole.frames.count, 500)) {
            var random = RandomSource(seed: UInt64(seed))
            var capture = whole
            let count = whole.frames.count
            let first = Bool.random(using: &random) ? 0 : Int.random(in: 0..<count, using: &random)
            let end = Bool.random(using: &random) ? count : Int.random(in: first..<count, using: &random)
            let loss = [0, 0.005, 0.02, 0.05, 0.1, 0.2, 0.5][seed % 7]
            let snap = seed % 5 == 4 ? Int.random(in: 50...130, using: &random) : Int.max
            capture.frames = whole.frames[first..<end].filter { _ in Double.random(in: 0..<1, using: &random) >= loss }
            for index in capture.frames.indices where capture.frames[index].bytes.count > snap {
                capture.frames[index].bytes.removeSubrange(snap...)
            }
            for violation in capture.violations() where !own.contains(violation.requirement.description) {
                found[violation.requirement.description] = "seed \(seed), \(first)..<\(end), loss \(loss): \(violation)"
            }
        }
        #expect(found.values.sorted() == [])
    }

    @Test(arguments: ["cman/03-leave-k", "cman/14-split-view-k", "kernel/05-service-groups"], 0..<8 as Range<UInt64>)
    func garbledPacketsCrashNothing(_ name: String, seed: UInt64) throws {
        var random = RandomSource(seed: seed)
        var recording = try CmanRecording(name)
        for index in recording.datagrams.indices where Int.random(in: 0..<4, using: &random) == 0 {
            guard let place = recording.datagrams[index].payload.indices.prefix(60).randomElement(using: &random) else {
                continue
            }
            let value = [0, 1, 0xFF, UInt8.random(in: 0...0xFF, using: &random)].randomElement(using: &random)
            recording.datagrams[index].payload[place] = value ?? 0
            if Int.random(in: 0..<8, using: &random) == 0 {
                recording.datagrams[index].payload.removeSubrange(place...)
            }
        }
        #expect(try !recording.violations().isEmpty)
    }
}
