import Foundation

/// The program `ringbridge` that was built with these tests.
package enum BuiltProgram {
    /// Its path, beside the test runner. The variable RINGBRIDGE overrides it.
    package static let path: String = {
        if let other = ProcessInfo.processInfo.environment["RINGBRIDGE"] { return other }
        let runner =
            (try? FileManager.default.destinationOfSymbolicLink(atPath: "/proc/self/exe")) ?? CommandLine.arguments[0]
        return URL(fileURLWithPath: runner).deletingLastPathComponent().path + "/ringbridge"
    }()
}
