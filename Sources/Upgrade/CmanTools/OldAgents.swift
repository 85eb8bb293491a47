import CmanConversion

/// Copies rgmanager's agents from an old node, whose tools include neither base64 nor, on every system, tar.
package enum OldAgents {
    package static func query(directory: String = AgentInstaller.oldAgents) -> ShellCommand {
        ShellCommand(.inventory, ["list_agents", directory], text: "read \(directory)")
    }

    /// Nil unless the answer is complete, and names only files below the directory.
    package static func files(in answer: ShellAnswer) -> [AgentInstaller.File]? {
        let lines = answer.body.bytes.split(separator: UInt8(ascii: "\n"))
        guard answer.verdict == .yes, !lines.isEmpty else { return nil }
        let files = lines.compactMap(file)
        return files.count == lines.count ? files : nil
    }

    private static func file(_ line: ArraySlice<UInt8>) -> AgentInstaller.File? {
        let fields = line.split(separator: UInt8(ascii: " "), maxSplits: 2)
        guard fields.count == 3, let mode = UInt16(String(decoding: fields[0], as: UTF8.self), radix: 8),
            let path = String(validating: fields[2], as: UTF8.self), path.hasPrefix("./"),
            !path.split(separator: "/").contains(".."),
            let bytes = ShellAnswer.bytes(hexadecimal: fields[1].dropFirst())
        else { return nil }
        // Without the bits that would run a copy as another user.
        return AgentInstaller.File(AgentInstaller.oldAgents + path.dropFirst(), mode: mode & 0o777, bytes: bytes)
    }
}
