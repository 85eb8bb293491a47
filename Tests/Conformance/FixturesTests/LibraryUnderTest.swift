import Fixtures
import Foundation
import TestSupport

/// The repository's own library.
enum LibraryUnderTest {
    static let catalogue = FixtureCatalogue(directory: "\(TestSupport.folder)/..")

    /// Names of all fixtures; an unreadable library fails the test that asks for them.
    static let names = (try? catalogue.names()) ?? []

    /// A temporary directory with a modifiable copy of one fixture and its captures.
    final class Copy {
        let catalogue: FixtureCatalogue

        init(of name: String) throws {
            let manager = FileManager.default
            let folder = manager.temporaryDirectory.appendingPathComponent("ringbridge-fixtures-\(UUID().uuidString)")
                .path
            catalogue = FixtureCatalogue(directory: folder)
            let fixture = try LibraryUnderTest.catalogue.fixture(name)
            try copy(fixture.directory, to: "\(catalogue.fixturesDirectory)/\(name)")
            for file in fixture.settings.captures + fixture.settings.keys + fixture.settings.reports {
                try copy(fixture.path(of: file), to: "\(catalogue.capturesDirectory)/\(file)")
            }
            if let page = fixture.settings.provenance.page {
                try copy("\(LibraryUnderTest.catalogue.directory)/\(page)", to: "\(folder)/\(page)")
            }
        }

        deinit {
            try? FileManager.default.removeItem(atPath: catalogue.directory)
        }

        private func copy(_ path: String, to other: String) throws {
            let parent = URL(fileURLWithPath: other).deletingLastPathComponent()
            try FileManager.default.createDirectory(at: parent, withIntermediateDirectories: true)
            if !FileManager.default.fileExists(atPath: other) {
                try FileManager.default.copyItem(atPath: path, toPath: other)
            }
        }

        /// Replaces `old` by `new` in a file of the library.
        func replace(_ old: String, with new: String, in file: String) throws {
            let path = "\(catalogue.directory)/\(file)"
            let text = try String(contentsOfFile: path, encoding: .utf8)
            guard text.contains(old) else { throw FixtureError(path, "does not hold \(old)") }
            try text.replacing(old, with: new, maxReplacements: 1).write(
                toFile: path,
                atomically: true,
                encoding: .utf8
            )
        }
    }
}
