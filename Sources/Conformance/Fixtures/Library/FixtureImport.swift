import FoundationEssentials

extension FixtureCatalogue {
    static func checkName(_ name: String) throws(FixtureError) {
        guard name.isEmpty || name.hasPrefix(".") || name.contains("/") else { return }
        throw FixtureError("'\(name)'", "cannot name a fixture; use a word without a slash or a leading dot")
    }

    /// Copies a directory that holds a whole fixture, as a run of `ringbridge compat` does, into the library.
    public func importFixture(from directory: String, as name: String) throws -> Fixture {
        let path = "\(directory)/fixture.yaml"
        guard FileManager.default.fileExists(atPath: path) else {
            throw FixtureError(
                directory,
                "has no fixture.yaml; name the directory of a run that passed or failed, such as .../run-1"
            )
        }
        let settings = try FixtureSettings(yaml: LibraryFile.text(path), file: path)
        for part in [settings.dialect, name] { try Self.checkName(part) }
        let parent = "\(fixturesDirectory)/\(settings.dialect)"
        guard !FileManager.default.fileExists(atPath: "\(parent)/\(name)") else {
            throw FixtureError("\(parent)/\(name)", "already exists; choose another name, or remove it first")
        }
        try FileManager.default.createDirectory(atPath: parent, withIntermediateDirectories: true)
        try FileManager.default.copyItem(atPath: directory, toPath: "\(parent)/\(name)")
        return try fixture("\(settings.dialect)/\(name)")
    }
}
