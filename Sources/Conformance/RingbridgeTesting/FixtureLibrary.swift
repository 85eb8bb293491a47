internal import Fixtures

/// Stored captures with their expected results, against which the capture of another build is verified.
public struct FixtureLibrary: Sendable {
    private let catalogue: FixtureCatalogue

    /// The library in `directory`, which has `fixtures` and `captures`, such as /usr/share/ringbridge/library.
    public init(_ directory: String) { catalogue = FixtureCatalogue(directory: directory) }

    /// Ringbridge's own library, in the checkout from which this module was built.
    public static var bundled: FixtureLibrary {
        // This file is Sources/Conformance/RingbridgeTesting/FixtureLibrary.swift.
        FixtureLibrary("/" + #filePath.split(separator: "/").dropLast(4).joined(separator: "/"))
    }

    /// The names of its fixtures, such as `corosync-3/3.1.7-knet-stop`.
    public func names() throws -> [String] { try catalogue.names() }

    /// The stored capture of a fixture, with its keys. `name` may lack the dialect.
    public func capture(of name: String) throws -> Capture {
        let fixture = try self.fixture(name)
        return Capture(
            fixture.settings.captures.map(fixture.path(of:)),
            keys: fixture.settings.keys.map(fixture.path(of:)),
            clusters: fixture.settings.clusters
        )
    }

    /// Does what `ringbridge fixtures verify` does. `name` may lack the dialect. With a `capture`, it verifies that
    /// recording of the fixture's scenario instead of the stored one. It throws if a file cannot be read.
    public func verify(_ name: String, against capture: Capture? = nil) throws -> Report {
        let stored = try fixture(name)
        let other = capture.map { stored.with(captures: $0.paths, keys: $0.keys, clusters: $0.clusters) }
        let result = FixtureVerifier(requirements: try catalogue.requirements()).verify(other ?? stored)
        // Otherwise a test that expects `bad` would pass without its capture.
        if let unread = result.failures.first(where: { $0.check == "files" }) { throw UsageError(unread.outcome.text) }
        let failures = result.failures.map { "\($0.check): \($0.outcome.text)" }
        guard !failures.isEmpty || result.skips.count < result.checks.count else {
            return Report(verdict: .notChecked, failures: ["every check was skipped"], description: result.line)
        }
        return Report(verdict: failures.isEmpty ? .good : .bad, failures: failures, description: result.line)
    }

    private func fixture(_ name: String) throws -> Fixture {
        let matches = try names().filter { $0 == name || $0.hasSuffix("/" + name) }
        guard matches.count == 1 else {
            let remedy = matches.isEmpty ? "`names()` lists them" : "use \(matches.joined(separator: " or "))"
            throw UsageError("\(matches.isEmpty ? "no fixture is" : "several fixtures are") called \(name); \(remedy)")
        }
        return try catalogue.fixture(matches[0])
    }
}
