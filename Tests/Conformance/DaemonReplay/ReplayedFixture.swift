import Captures
import Fixtures
import Foundation
import TotemSecurity
import TotemWire

/// A fixture whose daemons our engines play.
public struct ReplayedFixture: Sendable {
    private enum Family: Sendable {
        case cman
        case totem(TotemGeneration)
    }

    private let fixture: Fixture
    private let family: Family
    /// The capture's name without directory and extension, which is also the fixture's name.
    private let recording: String

    /// Nil if no engine can replay the fixture: constructed packets form no conversation, and the replays do not
    /// support knet.
    public init?(_ fixture: Fixture) {
        guard fixture.settings.provenance.kind == .recorded, !fixture.name.contains("-knet") else { return nil }
        self.fixture = fixture
        recording = String(fixture.name.dropFirst(fixture.settings.dialect.count + 1))
        if fixture.settings.dialect == "cman-5" {
            family = .cman
        } else if let generation = TotemGeneration.allCases.first(where: {
            $0.name.description == fixture.settings.dialect
        }) {
            family = .totem(generation)
        } else {
            return nil
        }
    }

    /// Replays every life of every daemon with every engine. The `earlier` results supply the lives that cannot be
    /// replayed, and the written explanations, which are kept for incomplete results.
    public func results(after earlier: [ReplayResult]) throws -> [ReplayResult] {
        let results =
            switch family {
            case .cman: try cman(except: earlier.filter { $0.role.engine == ReplayResult.unplayed })
            case .totem(let generation): try totem(generation)
            }
        return results.map { result in
            var result = result
            if result.differences > 0 { result.reason = earlier.first { $0.role == result.role }?.reason ?? "" }
            return result
        }
    }

    private func datagrams() throws -> [[CapturedDatagram]] {
        try fixture.settings.captures.map { try CaptureFile.datagrams(atPath: fixture.path(of: $0)) }
    }

    // MARK: cman

    private func cman(except unplayed: [ReplayResult]) throws -> [ReplayResult] {
        guard let page = fixture.settings.provenance.page else {
            throw FixtureError(fixture.name, "names no page that tells the actions")
        }
        let folder = URL(fileURLWithPath: fixture.capturesDirectory).deletingLastPathComponent().path
        let capture = "\(recording).pcap"
        let replay = CmanReplay(
            recording: CmanRecording(name: capture, datagrams: try datagrams().flatMap { $0 }),
            actions: CmanActions(page: try LibraryFile.text("\(folder)/\(page)"), capture: capture)
        )
        return replay.lives.flatMap { life -> [ReplayResult] in
            let role = ReplayResult.Role(
                recording: recording,
                node: life.node,
                life: life.ordinal,
                engine: ReplayResult.unplayed
            )
            if let known = unplayed.first(where: { $0.role == role }) { return [known] }
            return replay.results(of: life, as: role)
        }
    }

    // MARK: Totem

    private func totem(_ generation: TotemGeneration) throws -> [ReplayResult] {
        guard let report = fixture.settings.reports.first else {
            throw FixtureError(fixture.name, "names no report that tells the actions")
        }
        let keys = try fixture.settings.keys.map { try SecurityKeyFile.load(path: fixture.path(of: $0)).key }
        var replay = TotemReplayCase(
            generation,
            networks: try datagrams(),
            truth: try LibraryFile.text(fixture.path(of: report)),
            keys: keys + fixture.settings.clusters.map { SecurityKey(clusterName: $0) }
        )
        // In the mixed rings node 3 runs corosync 1; its id is a number, or its address as a little-endian word.
        if recording.hasPrefix("mixed-") {
            for node: UInt32 in [3, 0x0304_4D0A] { replay.exceptions[node] = .corosync1 }
        }
        var results: [ReplayResult] = []
        for row in try replay.rows() {
            for (engine, outcome) in zip(replay.engines, row.outcomes) {
                let life = row.life.begin == nil ? "running" : "started"
                let role = ReplayResult.Role(
                    recording: recording,
                    node: "\(row.life.node)",
                    life: life,
                    engine: engine.rawValue
                )
                results.append(outcome.result(as: role))
            }
        }
        return results
    }
}

extension TotemReplayOutcome {
    /// This as a line of a table.
    func result(as role: ReplayResult.Role) -> ReplayResult {
        var result = ReplayResult(role)
        (result.sent, result.equal, result.differences) = (sent, equal, differences.count)
        let first = differences.first.map { ["frame \($0.frame): \($0.difference.field)"] } ?? []
        result.finding = (first + reasons).joined(separator: "; ")
        return result
    }
}
