import CCrypto
import CmanTools
import FoundationEssentials
import LinuxRuntime

/// Runs fence agents as this node's fencer would. Tests answer in its place.
struct FenceHost: Sendable {
    typealias Answer = (status: Int32, output: String)

    static let secrets = "/var/lib/pacemaker/lrm/secrets"
    /// Those of pacemaker.service. They have SBD's disks, and often the proxy for a cloud's API.
    private static let environmentFiles = ["pacemaker", "sbd"].flatMap {
        ["/etc/sysconfig/\($0)", "/etc/default/\($0)"]
    }

    var isInstalled: @Sendable (_ path: String) -> Bool = { FilePaths.isExecutable($0) }
    var text: @Sendable (_ path: String) -> String? = { NodeFiles.text(of: $0) }
    /// Nil without an answer. The passwords pass through private files, and never through a command line.
    var run: @Sendable (_ agent: String, _ input: [String], _ environment: [String]) -> Answer? = {
        guard let directory = try? NodeFiles.privateDirectory() else { return nil }
        defer { try? FileManager.default.removeItem(atPath: directory) }
        for (name, lines) in [("input", $1), ("environment", $2)] {
            let bytes = lines.flatMap { Array("\($0)\n".utf8) }
            guard (try? SmallFile.replace("\(directory)/\(name)", with: bytes)) != nil else { return nil }
        }
        return NodeSystem().run(["sh", "-c", EmbeddedFiles.run_fence_agent_sh, "sh", $0, directory], true)
    }

    /// As `NAME=VALUE`. systemd reads the files without a shell, so they must not be run.
    var environment: [String] {
        Self.environmentFiles.compactMap(text).flatMap { $0.split(whereSeparator: \.isNewline) }.compactMap { line in
            let parts = line.split(separator: "=", maxSplits: 1).map { Self.trimmed($0.drop(while: \.isWhitespace)) }
            guard parts.count == 2, parts[0].first?.isLetter == true,
                parts[0].allSatisfy({ $0.isASCII && ($0.isLetter || $0.isNumber || $0 == "_") })
            else { return nil }
            let isQuoted = ["\"", "'"].contains { parts[1].hasPrefix($0) && parts[1].hasSuffix($0) }
            return "\(parts[0])=\(isQuoted ? parts[1].dropFirst().dropLast() : parts[1])"
        }
    }

    /// What `cibsecret` has stored; nil unless it has its checksum (lib/common/cib_secrets.c:168 in Pacemaker 2.1.5).
    func secret(_ name: String, of device: String) -> String? {
        func line(_ suffix: String) -> String? {
            text("\(Self.secrets)/\(device)/\(name)\(suffix)").map { String(Self.trimmed($0.prefix { !$0.isNewline })) }
        }
        guard let value = line("") else { return nil }
        var digest = [UInt8](repeating: 0, count: Int(MD5_DIGEST_LENGTH))
        MD5(Array(value.utf8), value.utf8.count, &digest)
        return line(".sign").flatMap { ShellAnswer.bytes(hexadecimal: $0.utf8) } == digest ? value : nil
    }

    private static func trimmed(_ text: Substring) -> Substring {
        text.dropLast(text.reversed().prefix(while: \.isWhitespace).count)
    }
}
