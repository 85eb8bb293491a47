import CmanTools
import EngineKit
import Reporting
import UpgradeAgent
import UpgradeDriver

/// Runs commands in a node's own `sh`. The connection stays open, because an old sshd can take seconds for a login.
struct NodeShell: Sendable {
    /// The most bytes of output that are kept of one command.
    private static let outputLimit = 4 << 20

    /// Sends a script, and returns the reply that it prints.
    let transport: @Sendable (_ script: String, _ isRepeatable: Bool, _ timeout: Interval) -> AgentReply

    /// For how long queries may take together.
    var queryTimeout = Interval.seconds(120)

    /// Returns an answer for each of `queries`.
    func ask(_ queries: [ShellCommand]) throws(Obstacle) -> [ShellAnswer] {
        try run(queries, isRepeatable: true, timeout: queryTimeout)
    }

    func run(_ commands: [ShellCommand], isRepeatable: Bool, timeout: Interval) throws(Obstacle) -> [ShellAnswer] {
        let reply = transport(Self.script(commands), isRepeatable, timeout)
        if case .failure(let obstacle) = reply { throw obstacle }
        guard let answers = reply.asText.flatMap(Self.answers), answers.count == commands.count else {
            throw Obstacle(.stepFailed, "its shell gave no usable answer: check that it has od, sed and tr")
        }
        return answers
    }

    /// It prints a reply as the agent does, with each status and output in hexadecimal, so that no output can pass for
    /// one. The braces keep the shell from running a script that has arrived only in part. A shell variable cannot
    /// hold a NUL, so that separates the outputs, and one pipeline encodes them all.
    ///
    /// Also like the agent, it names each command, and gives a sign of life every second.
    static func script(_ commands: [ShellCommand]) -> String {
        let runs = commands.map { command in
            let name = AgentProtocol.activityMarker + command.text.prefix { !$0.isNewline }
            return """
                printf '\\n%s\\n' \(Shell.quoted(name)) >&3
                out=$(exec 3>&-; eval \(Shell.quoted(command.script)) </dev/null 2>/dev/null)
                printf '\\000%.\(outputLimit)s' "$?:$out"
                """
        }
        return """
            { case $PATH in *:/sbin:/usr/sbin) ;; *) PATH=$PATH:/sbin:/usr/sbin ;; esac; export PATH LC_ALL=C
            (while sleep 1 >/dev/null && echo; do :; done) </dev/null 2>/dev/null & pulse=$!
            ringbridge_run() { :
            \(runs.joined(separator: "\n"))
            }
            { all=ok$(ringbridge_run | od -An -v -tx1 | sed 's/ 00/,/g' | tr -d ' \\n'); } 3>&1
            { kill -9 $pulse; wait $pulse; } 2>/dev/null
            printf '\\n\(AgentProtocol.marker){"reply":{"text":{"_0":"%s"}}}\\n' "$all"; }

            """
    }

    static func answers(in text: String) -> [ShellAnswer]? {
        var answers: [ShellAnswer] = []
        for field in text.utf8.split(separator: UInt8(ascii: ",")).dropFirst() {
            guard let bytes = ShellAnswer.bytes(hexadecimal: field) else { return nil }
            let number = bytes.prefix { $0 != UInt8(ascii: ":") }
            guard let status = Int32(String(decoding: number, as: UTF8.self)) else { return nil }
            answers.append(
                ShellAnswer(status: status, output: bytes.dropFirst(number.count + 1))
            )
        }
        return answers
    }
}

extension NodeShell {
    init(over session: SSHSession) {
        self.init { session.ask(Array($0.utf8), isRepeatable: $1, timeout: $2).reply }
    }
}
