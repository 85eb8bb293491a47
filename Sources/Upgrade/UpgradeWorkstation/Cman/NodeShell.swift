import EngineKit
import Reporting
import UpgradeAgent
import UpgradeDriver

/// Runs commands in a node's own `sh`. The connection stays open, because an old sshd can take seconds for a login.
struct NodeShell: Sendable {
    struct Answer: Equatable {
        var status: Int32
        var output: String
    }

    /// The most bytes of output that are kept of one command.
    private static let outputLimit = 4 << 20

    /// Sends a script, and returns the reply that it prints.
    let transport: @Sendable (_ script: String, _ isRepeatable: Bool, _ timeout: Interval) -> AgentReply

    /// Returns an answer for each command.
    func run(_ commands: [String], isRepeatable: Bool = true, timeout: Interval = .seconds(120)) throws(Obstacle)
        -> [Answer]
    {
        let reply = transport(Self.script(commands), isRepeatable, timeout)
        if case .failure(let obstacle) = reply { throw obstacle }
        guard let answers = reply.asText.flatMap(Self.answers), answers.count == commands.count else {
            throw Obstacle(.stepFailed, "its shell gave no usable answer: check that it has head, od and tr")
        }
        return answers
    }

    /// It prints a reply as the agent does, with each status and output in hexadecimal, so that no output can pass for
    /// one. The braces keep the shell from running a script that has arrived only in part.
    static func script(_ commands: [String]) -> String {
        let runs = commands.map { command in
            """
            out=$(eval \(Shell.quoted(command)) </dev/null 2>/dev/null)
            all="$all,$(printf '%s:%s' $? "$out" | head -c \(outputLimit) | od -An -v -tx1 | tr -d ' \\n')"
            """
        }
        return """
            { all=ok; case $PATH in *:/sbin:/usr/sbin) ;; *) PATH=$PATH:/sbin:/usr/sbin ;; esac; export PATH LC_ALL=C
            \(runs.joined(separator: "\n"))
            printf '\\n\(AgentProtocol.marker){"reply":{"text":{"_0":"%s"}}}\\n' "$all"; }

            """
    }

    static func answers(in text: String) -> [Answer]? {
        var answers: [Answer] = []
        for field in text.utf8.split(separator: UInt8(ascii: ",")).dropFirst() {
            let digits = field.compactMap { Character(Unicode.Scalar($0)).hexDigitValue }
            guard digits.count == field.count, digits.count.isMultiple(of: 2) else { return nil }
            let bytes = stride(from: 0, to: digits.count, by: 2).map { UInt8(digits[$0] << 4 | digits[$0 + 1]) }
            let number = bytes.prefix { $0 != UInt8(ascii: ":") }
            guard let status = Int32(String(decoding: number, as: UTF8.self)) else { return nil }
            answers.append(
                Answer(status: status, output: String(decoding: bytes.dropFirst(number.count + 1), as: UTF8.self))
            )
        }
        return answers
    }
}

extension NodeShell {
    init(to destination: String, _ settings: SSHSession.Settings) {
        let session = SSHSession(to: destination, settings, launcher: Launcher.shell)
        self.init { session.ask(Array($0.utf8), isRepeatable: $1, timeout: $2).reply }
    }
}
