/// Asks the node that runs a service for the directories and small files on its storage.
package struct StorageSample: Codable, Sendable {
    private static let end = "\nend"

    private var mounts: [String]
    /// Those that listen on the service's ports.
    private var programs: [String]

    package init(of mounts: [String], programs: [String]) {
        self.mounts = mounts
        self.programs = programs
    }

    package var command: ShellCommand {
        let arguments = [programs.joined(separator: "/")] + mounts
        return ShellCommand(python: EmbeddedFiles.sample_py, arguments, text: "the sampling of the storage")
    }

    /// Nil unless it is complete. A warning of Python may precede it.
    package static func archive(in answer: ShellAnswer) -> String? {
        guard answer.status == 0, answer.bytes.suffix(end.utf8.count).elementsEqual(end.utf8) else { return nil }
        let bytes = answer.bytes.dropLast(end.utf8.count)
        let start = bytes.lastIndex(of: UInt8(ascii: "\n")).map { $0 + 1 } ?? 0
        return String(decoding: bytes[start...], as: UTF8.self)
    }
}
