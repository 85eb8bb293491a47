import Configuration
import Fixtures
import FoundationEssentials
import TotemWire
import WireFormat

/// `ringbridge fixtures record`: plays the scenario of a fixture with another build, in the laboratory of `compat`.
package struct FixtureRecording {
    static let scenarioFile = "scenario.txt"
    static let configurationFile = "corosync.conf"
    private static let timeout = Duration.seconds(40)
    private static let nodeLimit = 16

    private let fixture: Fixture
    private let configuration: String
    private let addresses: [[String]]
    private let scenario: Scenario
    private let settings: UserSettings?

    /// Reads the fixture's files.
    package init(of fixture: Fixture) throws {
        guard [Self.scenarioFile, Self.configurationFile].allSatisfy({ Files.exists("\(fixture.directory)/\($0)") })
        else {
            throw CompatError(
                """
                \(fixture.name) has no \(Self.scenarioFile) and \(Self.configurationFile), as most fixtures of \
                corosync 2 and 3 have; record it by hand, and pass the capture to `fixtures verify --capture`
                """
            )
        }
        self.fixture = fixture
        let path = "\(fixture.directory)/\(Self.configurationFile)"
        configuration = try LibraryFile.text(path)
        let generation: TotemGeneration = fixture.settings.dialect == "corosync-2" ? .corosync2 : .corosync3
        let nodes = try CorosyncConf(tolerating: configuration, file: path, generation: generation, knownIDs: [:]).nodes
        addresses = nodes.map { $0.addresses.compactMap { IPAddress($0)?.description } }
        guard (1...Self.nodeLimit).contains(nodes.count), nodes.map(\.id).elementsEqual(1...UInt32(nodes.count)),
            addresses.allSatisfy({ !$0.isEmpty })
        else {
            throw FixtureError(path, "list up to \(Self.nodeLimit) nodes in order from nodeid 1 on, with IP addresses")
        }
        let file = "\(fixture.directory)/\(Self.scenarioFile)"
        scenario = try Scenario(text: LibraryFile.text(file), file: file, addresses: addresses)
        settings = try? UserSettings(text: configuration, path: path)
    }

    /// Whether the fixture runs over knet without a cipher, and so can get one.
    package var canAddEncryption: Bool {
        guard fixture.settings.dialect == "corosync-3", let settings else { return false }
        let isEncrypted = settings["secauth"] == "on" || (settings["crypto_cipher"] ?? "none") != "none"
        return (settings["transport"] ?? "knet") == "knet" && !isEncrypted
    }

    /// Leaves the capture, the key and the logs in `output`. Returns the fixture with that recording, or throws a
    /// `BuildFailure`. Encryption is added on request, or if the build refuses to run without it; `report` says so.
    package func run(
        with build: Build,
        encrypts: Bool,
        program: CompatProgram,
        output: String,
        report: (String) -> Void
    )
        throws -> Fixture
    {
        guard build.kind != .ours else { throw CompatError("a fixture is recorded with corosync; name its prefix") }
        guard !encrypts || canAddEncryption || !fixture.settings.keys.isEmpty && settings?.hasKey == true else {
            throw CompatError(
                "corosync 3 encrypts only over knet, which \(fixture.name) does not use; omit --encrypted"
            )
        }
        let output = URL(fileURLWithPath: output).path
        try MatrixRun.prepare(output)
        let build = try build.identified(program: program, in: output + "/probe")
        let encrypts = encrypts && canAddEncryption
        do {
            return try record(with: build, encrypts: encrypts, program: program, output: output)
        } catch let failure as BuildFailure where failure.isRefusal && !encrypts && canAddEncryption {
            report("recording with encryption, because \(failure.reason)")
            for name in Files.names(in: output) { try FileManager.default.removeItem(atPath: "\(output)/\(name)") }
            return try record(with: build, encrypts: true, program: program, output: output)
        }
    }

    private func record(with build: Build, encrypts: Bool, program: CompatProgram, output: String) throws -> Fixture {
        let configuration = encrypts ? Self.encrypted(configuration) : configuration
        let trial = try scenario.compatCase.map { try makeTrial(of: $0, with: build, from: configuration) }
        let side = Side(build: build, wiring: .direct, dialect: build.dialect)
        let layout = ClusterLayout(
            addresses: addresses.map { $0.map { $0 + ($0.contains(":") ? "/64" : "/24") } },
            hasCorosync2: side.hasCorosync2,
            profile: .defaults,
            configuration: { _, version in
                // A second section adds to the first.
                configuration + (version == 0 ? "" : "totem {\n\tconfig_version: \(version)\n}\n")
            }
        )
        do {
            if let limitation = trial?.limitation { throw RunFailure(.unsupported, limitation) }
            let timeout = trial?.timeout(Self.timeout) ?? Self.timeout
            let cluster = try Cluster(trial?.layout ?? layout, directory: output, program: program, timeout: timeout)
            defer { cluster.end() }
            if let trial {
                try CaseRun(trial, on: cluster).run()
            } else {
                try ScenarioRun(scenario, side: side, addresses: addresses, on: cluster).run()
            }
            var recorded = fixture.with(captures: [cluster.capturePath], keys: cluster.keyPaths)
            recorded.origin = encrypts ? .encryptedScenario : .scenario
            return recorded
        } catch let failure as RunFailure {
            guard failure.kind != .laboratory else { throw CompatError(failure.reason) }
            throw BuildFailure(reason: failure.reason, isRefusal: failure.kind == .unsupported)
        }
    }

    /// The earlier settings must go: a build that requires encryption refuses `none` as soon as it reads that line.
    static func encrypted(_ configuration: String) -> String {
        let lines = configuration.split(separator: "\n", omittingEmptySubsequences: false)
        let kept = lines.filter { $0.prefixMatch(of: /\s*(crypto_cipher|crypto_hash|secauth)\s*:/) == nil }
        return kept.joined(separator: "\n") + "\ntotem {\n\tcrypto_cipher: aes256\n\tcrypto_hash: sha256\n}\n"
    }

    /// The case with `build` on every node.
    private func makeTrial(of stored: Scenario.Case, with build: Build, from text: String) throws -> Trial {
        let side = Side(build: build, wiring: .direct, dialect: min(build.dialect, fixture.settings.dialect))
        var trial = Trial(
            old: side,
            new: side,
            scenario: stored.scenario,
            profile: stored.profile,
            representative: .old
        )
        trial.drawn = stored.seed.map(DrawnCase.init)
        if stored.profile == .config || text != configuration {
            trial.profile = .config
            trial.settings = try UserSettings(text: text, path: settings?.path ?? "")
        }
        return trial
    }

    /// The build has not got through the scenario.
    package struct BuildFailure: Error {
        package var reason: String
        /// Whether it has refused the configuration, or lacks what the case needs.
        package var isRefusal: Bool
    }
}
