import Glibc
import LinuxRuntime

/// Tells a hook `healthy` that may test an application from one that certainly does not.
enum HealthHook {
    private static let setting = "health_command"
    private static let idleCommands: Set<Substring> = ["", ":", "true", "/bin/true", "/usr/bin/true", "exit", "exit 0"]

    /// The shipped hook of any release, or a copy of it, tests only the system unless `health_command` is set.
    static func testsApplication(at path: String) -> Bool {
        guard let target = realpath(path, nil) else { return false }
        defer { free(target) }
        guard !String(cString: target).hasSuffix("/true") else { return false }
        // A file that is too large to read is a program of the site's own.
        guard let script = lines(of: path) else { return true }
        guard script.contains(where: { $0.contains("${\(setting)[@]}") }) else {
            return !script.allSatisfy { idleCommands.contains($0) || $0.hasPrefix("set -") }
        }
        let directory = path[..<(path.lastIndex(of: "/") ?? path.startIndex)]
        let all = ((lines(of: "\(directory)/settings.sh") ?? []) + script).joined(separator: "\n")
        guard let assignment = all.ranges(of: "\(setting)=").last else { return false }
        let rest = all[assignment.upperBound...]
        let value = rest.first == "(" ? rest.dropFirst().prefix { $0 != ")" } : rest.prefix { $0 != "\n" }
        let words = value.split { $0.isWhitespace || "\"'".contains($0) }
        return !idleCommands.contains(words.joined(separator: " ")[...])
    }

    /// Without comments, and with single spaces.
    private static func lines(of path: String) -> [Substring]? {
        guard let bytes = try? SmallFile.read(path) else { return nil }
        return String(decoding: bytes, as: UTF8.self).split(whereSeparator: \.isNewline).map { line in
            line.split(whereSeparator: \.isWhitespace).prefix { !$0.hasPrefix("#") }.joined(separator: " ")[...]
        }
    }
}
