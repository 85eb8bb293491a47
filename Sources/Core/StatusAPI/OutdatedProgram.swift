import Reporting

/// A running bridge or relay whose status lacks keys that this program needs.
package struct OutdatedProgram: Error, CustomStringConvertible {
    /// The keys that every release has sent.
    private struct Identity: Decodable {
        /// A bridge sends none.
        var program: String?
        var processID: Int32
    }

    package let description: String

    /// For an `answer` that could not be read as a status; nil if it is not from one of our programs.
    package init?(answer: [UInt8]) {
        guard let identity = try? JSON.read(Identity.self, from: answer) else { return nil }
        description = """
            the running \((identity.program ?? "bridge").visible) (process \(identity.processID)) is too old for this \
            release to read its status: restart it with this release's executable, as CHANGELOG.md describes
            """
    }
}
