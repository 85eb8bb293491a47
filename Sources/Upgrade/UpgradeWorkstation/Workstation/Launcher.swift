import CmanTools
import Reporting

/// The commands that start the agent on a node (launcher.sh).
enum Launcher {
    /// No semicolon may follow these words.
    private static let continuations: Set<Substring?> = ["{", "do", "in", "then", "else", ";;", "&&", "||"]

    /// Starts a shell instead, for `NodeShell`.
    static let shell = "exec sh"

    /// Starts the packaged program if it is this build.
    static func packaged(version: String) -> String {
        script(["start_packaged", version])
    }

    /// Starts the copy at `path` if it is intact. Otherwise it receives one into a file that is already unlinked, and
    /// the agent installs that only when it holds the node's lock. The file is in `directory`, or in / if that is
    /// missing, because hardened hosts mount /tmp and /run with noexec.
    static func uploading(to path: String, in directory: String = "/opt", digest: String, size: Int, version: String)
        -> String
    {
        script(["start_copy", path, digest, version, "\(size)", directory])
    }

    /// The command for ssh that runs `script` as root.
    static func asRoot(_ script: String) -> String {
        Shell.line(["sh", "-c", oneLine(EmbeddedFiles.as_root_sh), script])
    }

    private static func script(_ call: [String]) -> String { oneLine(EmbeddedFiles.launcher_sh) + Shell.line(call) }

    /// The user's login shell may be csh, which takes no newline between quotes.
    private static func oneLine(_ source: String) -> String {
        NodeScript.lines(of: source).map {
            "\($0)\(continuations.contains($0.split(separator: " ").last) ? " " : "; ")"
        }.joined()
    }
}
