import Dissection
import FoundationEssentials

/// A capture with its expected interpretation.
public struct Fixture: Sendable {
    /// `<dialect>/<name>`.
    public let name: String
    public let directory: String
    public let settings: FixtureSettings
    /// The base directory of its paths, except for files in its own directory.
    package let capturesDirectory: String
    /// The settings in the library, if `settings` names another recording of the scenario.
    var storedSettings: FixtureSettings?

    /// How another recording was made.
    package var origin = Origin.unknown

    package enum Origin: Sendable {
        /// Its ports and its compression may differ from the stored ones on purpose.
        case unknown
        /// With the fixture's own configuration.
        case scenario
        /// The same, but with a cipher.
        case encryptedScenario
    }

    /// Another recording is compared with the stored one, and with `behaviour`.
    var isOtherRecording: Bool { storedSettings != nil }

    /// For another recording, the fixture as it is in the library.
    var stored: Fixture? {
        storedSettings.map {
            Fixture(name: name, directory: directory, settings: $0, capturesDirectory: capturesDirectory)
        }
    }

    /// The fixture with another recording of its scenario. Paths are those of the file system.
    public func with(captures: [String], keys: [String], clusters: [String] = []) -> Fixture {
        var other = FixtureSettings()
        other.captures = captures
        other.keys = keys + settings.keys.map(path)
        other.clusters = clusters + settings.clusters
        other.dialect = settings.dialect
        other.provenance = settings.provenance
        other.skips = settings.skips
        // Its tokens have addresses instead of node ids.
        if settings.dialect == Dialect.totem2005.name.description { other.nodes = settings.nodes }
        return Fixture(
            name: name,
            directory: directory,
            settings: other,
            capturesDirectory: capturesDirectory,
            storedSettings: settings
        )
    }

    /// The path of a capture, key or report that `fixture.yaml` names.
    public func path(of file: String) -> String {
        guard !isOtherRecording else { return file }
        let own = "\(directory)/\(file)"
        return FileManager.default.fileExists(atPath: own) ? own : "\(capturesDirectory)/\(file)"
    }

    /// Reads `expected.yaml`.
    public func expectations() throws -> Expectations {
        let path = "\(directory)/expected.yaml"
        let expected = try Expectations(yaml: LibraryFile.text(path), file: path)
        guard isOtherRecording else { return expected }
        var lasting = Expectations()
        lasting.source = expected.source
        lasting.behaviour = expected.behaviour
        // Malformed packets are a deliberate part of a scenario.
        lasting.malformed = expected.malformed
        return lasting
    }

    /// The decoder's expected output, one line per packet; nil if the fixture stores none.
    public func summary() throws -> String? {
        let path = "\(directory)/summary.txt"
        return !isOtherRecording && FileManager.default.fileExists(atPath: path) ? try LibraryFile.text(path) : nil
    }
}

/// A library of fixtures: the directories `fixtures/` and `captures/` side by side.
public struct FixtureCatalogue: Sendable {
    /// The directory that holds both.
    public let directory: String

    public init(directory: String) {
        self.directory = directory
    }

    /// The library of the package that this program belongs to, under whichever prefix it is installed.
    public static var installed: FixtureCatalogue? {
        guard let program = try? FileManager.default.destinationOfSymbolicLink(atPath: "/proc/self/exe") else {
            return nil
        }
        let prefix = URL(fileURLWithPath: program).deletingLastPathComponent().deletingLastPathComponent()
        let catalogue = FixtureCatalogue(directory: prefix.appendingPathComponent("share/ringbridge/library").path)
        return catalogue.exists ? catalogue : nil
    }

    public var exists: Bool { FileManager.default.fileExists(atPath: fixturesDirectory) }
    public var fixturesDirectory: String { "\(directory)/fixtures" }
    public var capturesDirectory: String { "\(directory)/captures" }

    /// All fixtures, by name. An unreadable one is an error that names its file.
    public func fixtures() throws -> [Fixture] {
        try names().map { try fixture($0) }
    }

    /// The names of all fixtures, in order.
    public func names() throws -> [String] {
        let manager = FileManager.default
        guard exists else {
            throw FixtureError(fixturesDirectory, "there is no library; name its directory with --library")
        }
        var names: [String] = []
        for dialect in try manager.contentsOfDirectory(atPath: fixturesDirectory) {
            let inside = (try? manager.contentsOfDirectory(atPath: "\(fixturesDirectory)/\(dialect)")) ?? []
            names += inside.filter { manager.fileExists(atPath: "\(fixturesDirectory)/\(dialect)/\($0)/fixture.yaml") }
                .map {
                    "\(dialect)/\($0)"
                }
        }
        return names.sorted()
    }

    public func fixture(_ name: String) throws -> Fixture {
        let directory = "\(fixturesDirectory)/\(name)"
        let path = "\(directory)/fixture.yaml"
        let settings = try FixtureSettings(yaml: LibraryFile.text(path), file: path)
        return Fixture(name: name, directory: directory, settings: settings, capturesDirectory: capturesDirectory)
    }

    /// The protocol requirements in `<directory>/docs/protocol/requirements.md`; nil if the library has no such page.
    public func requirements() throws -> RequirementCatalogue? {
        // Libraries of earlier releases have the page one directory higher.
        let paths = ["docs/protocol", "docs"].map { "\(directory)/\($0)/requirements.md" }
        guard let path = paths.first(where: { FileManager.default.fileExists(atPath: $0) }) else { return nil }
        return try RequirementCatalogue(page: LibraryFile.text(path), file: path)
    }

    /// The path of `file` relative to `captures/`, which must contain every file of a fixture.
    public func relative(_ file: String) throws(FixtureError) -> String {
        let root = URL(fileURLWithPath: capturesDirectory).resolvingSymlinksInPath().path + "/"
        let path = URL(fileURLWithPath: file).resolvingSymlinksInPath().path
        guard FileManager.default.fileExists(atPath: path) else { throw FixtureError(file, "there is no such file") }
        guard path.hasPrefix(root) else {
            throw FixtureError(file, "is not below \(capturesDirectory); copy it there first")
        }
        return String(path.dropFirst(root.count))
    }

    /// The fixtures whose names match one of `patterns`: parts of the name, where `*` stands for anything.
    public func fixtures(matching patterns: [String]) throws -> [Fixture] {
        let all = try names()
        guard !patterns.isEmpty else { return try all.map { try fixture($0) } }
        var chosen: [String] = []
        for pattern in patterns {
            let matches = all.filter { Wildcard.matches($0, "*\(pattern)*") }
            guard !matches.isEmpty else { throw FixtureError(fixturesDirectory, "no fixture is called \(pattern)") }
            chosen += matches
        }
        return try Set(chosen).sorted().map { try fixture($0) }
    }
}
