import Foundation

/// A folder that goes away with its last reference.
package final class TemporaryFolder {
    package let path: String

    package init() throws {
        path = NSTemporaryDirectory() + "ringbridge-test-\(UUID().uuidString)"
        try FileManager.default.createDirectory(atPath: path, withIntermediateDirectories: true)
    }

    deinit {
        try? FileManager.default.removeItem(atPath: path)
    }

    /// Writes a file; returns its path.
    @discardableResult
    package func write(_ name: String, _ text: String) throws -> String {
        try text.write(toFile: "\(path)/\(name)", atomically: false, encoding: .utf8)
        return "\(path)/\(name)"
    }

    /// Writes an executable shell script, and the directories above it; returns its path.
    ///
    /// Another process writes the file. If this one did, a child that another test forks meanwhile would hold it open
    /// for writing, and running the script would fail with ETXTBSY.
    @discardableResult
    package func writeScript(_ name: String, _ body: String) throws -> String {
        let source = try write("script-\(UUID().uuidString)", "#!/bin/sh\n\(body)\n")
        defer { unlink(source) }
        let install = try Process.run(
            URL(fileURLWithPath: "/usr/bin/install"),
            arguments: ["-D", source, "\(path)/\(name)"]
        )
        install.waitUntilExit()
        guard install.terminationStatus == 0 else { throw CocoaError(.fileWriteUnknown) }
        return "\(path)/\(name)"
    }
}
