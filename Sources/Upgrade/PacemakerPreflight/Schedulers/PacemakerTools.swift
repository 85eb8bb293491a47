import EngineKit
import Glibc
import LinuxRuntime

/// The command-line tools of one installation of Pacemaker: this host's, or those in a root directory.
struct PacemakerTools: Sendable {
    /// A tool's exit status and output.
    struct Result: Sendable {
        var status: Int32
        var output = ""
        var errors = ""
        /// The content of `outputFile`.
        var saved = ""
        /// The content of `graphFile`.
        var graph = ""
    }

    /// Runs a command, which finds `input` in `inputFile`.
    typealias Runner = @Sendable (_ command: [String], _ input: String) throws(ClusterTool.Failure) -> Result

    static let inputFile = "/proc/self/fd/3"
    static let outputFile = "/proc/self/fd/4"
    static let graphFile = "/proc/self/fd/5"

    let version: PacemakerVersion
    /// Nil for this host.
    let root: String?
    let run: Runner

    /// For messages: `on this host` or `in DIRECTORY`.
    var location: String { root.map { "in \($0)" } ?? "on this host" }

    /// Asks the tools for their version.
    init(root: String?, run: @escaping Runner) throws(ClusterTool.Failure) {
        let result = try run(["crm_simulate", "--version"], "")
        // "Pacemaker 2.1.5", and more.
        let words = result.output.split(whereSeparator: \.isWhitespace).prefix(2).map(String.init)
        guard result.status == 0, words.count == 2, let version = PacemakerVersion(words[1]) else {
            throw ClusterTool.Failure(
                "`crm_simulate --version` \(result.status == 0 ? "printed no version" : result.failure)"
            )
        }
        self.version = version
        self.root = root
        self.run = run
    }

    /// The agents of a class such as `stonith`, or of a provider such as `ocf:heartbeat`.
    func agents(of provider: String) throws(ClusterTool.Failure) -> Set<String> {
        let result = try run(["crm_resource", "--list-agents", provider], "")
        guard result.status == 0 || (result.output + result.errors).contains("No agents found") else {
            throw ClusterTool.Failure("crm_resource \(result.failure)")
        }
        return result.status == 0 ? Set(result.output.split(whereSeparator: \.isWhitespace).map(String.init)) : []
    }
}

extension PacemakerTools.Result {
    /// How the tool failed, for a message.
    var failure: String {
        guard let line = errors.split(separator: "\n").first?.prefix(200) else {
            return "failed with exit status \(status)"
        }
        return "failed with exit status \(status): \(line.dropLast(line.hasSuffix(".") ? 1 : 0))"
    }
}

extension PacemakerTools {
    /// Runs tools in the directory `root`, an absolute path, or on this host.
    static func runner(root: String?) -> Runner {
        { (command, input) throws(ClusterTool.Failure) -> Result in
            var command = command
            if let root {
                command =
                    ["unshare"] + (geteuid() == 0 ? [] : ["--map-root-user"]) + [
                        "--mount", "sh", "-c", EmbeddedFiles.enter_root_sh, root,
                    ]
                    + command
            } else {
                guard let path = ClusterTool.path(of: command[0]) else {
                    throw ClusterTool.Failure("\(command[0]) is not installed", isMissing: true)
                }
                command[0] = path
            }
            let files = [try PrivateFile(input), try PrivateFile(), try PrivateFile(), try PrivateFile()]
            // The scheduler's time grows with the CIB.
            let timeout = Interval.seconds(60 + Int64(input.utf8.count / 50_000))
            let arguments =
                ["-c", EmbeddedFiles.open_files_sh, "sh"] + files.map(\.path) + ["PATH=/usr/sbin:/usr/bin:/sbin:/bin"]
                + command
            let answer: ClusterTool.Answer
            do throws(ClusterTool.Failure) {
                answer = try ClusterTool.run("sh", arguments, until: MonotonicClock.now() + timeout)
            } catch {
                // The failure names the shell, which has exec'ed the tool by then.
                throw ClusterTool.Failure(
                    "\(error.description.replacing(/^sh\b/, with: "the tool")) (limit \(timeout.milliseconds / 1000) s)"
                )
            }
            return Result(
                status: answer.status,
                output: answer.output,
                errors: files[2].text(limit: 1 << 20),
                saved: files[1].text(limit: 2 * PacemakerCIB.sizeLimit),
                graph: files[3].text(limit: 2 * PacemakerCIB.sizeLimit)
            )
        }
    }
}
