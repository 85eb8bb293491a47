import CmanTools
import EngineKit
import Reporting
import UpgradeAgent
import UpgradeDriver
import UpgradeModel

/// Runs commands in a node's own `sh`. The connection stays open, because an old sshd can take seconds for a login.
struct NodeShell: Sendable {
    /// What follows the last answer once a command has been killed: "late", in hexadecimal.
    private static let lateness = ",6c617465"
    /// For how many seconds the connection waits beyond the node's own deadlines. That includes a login.
    private static let grace = 60

    /// Sends a script, and returns the reply that it prints.
    let transport: @Sendable (_ script: String, _ isRepeatable: Bool, _ timeout: Interval) -> AgentReply

    /// After so many seconds, the node kills a query with its children.
    var queryTimeout = Int(UpgradePlan.usualAnswerLifetime)

    /// Returns an answer for each of `queries`. `waiting` is for how many seconds they wait on purpose.
    func ask(_ queries: [ShellCommand], waiting: Int = 0) throws(DriverFinding) -> [ShellAnswer] {
        let deadline = queryTimeout + waiting
        let timeout = Interval.seconds(Int64(deadline * queries.count + Self.grace))
        return try run(queries, isRepeatable: true, timeout: timeout, deadline: deadline)
    }

    /// The same for answers that are of use only if all are known. `subject` is what they show.
    func read<Value>(_ subject: String, _ queries: [ShellCommand], _ value: ([ShellAnswer]) throws -> Value)
        throws(DriverFinding) -> Value
    {
        let answers = try ask(queries)
        do { return try value(answers) } catch {
            throw DriverFinding(Problem(.unknown, "not checked: \(subject) (\(error)): fix that"))
        }
    }

    /// Without a `deadline`, a command outlives the connection's `timeout`.
    func run(_ commands: [ShellCommand], isRepeatable: Bool, timeout: Interval, deadline: Int? = nil)
        throws(DriverFinding)
        -> [ShellAnswer]
    {
        let reply = transport(Self.script(commands, deadline: deadline), isRepeatable, timeout)
        if case .failure(let finding) = reply { throw finding }
        let text = reply.asText ?? ""
        if let deadline, text.hasSuffix(Self.lateness),
            let command = commands.prefix(text.count(where: { $0 == "," })).last
        {
            let remedy = "check the node's load, or raise --query-timeout"
            let name = ActivityLog.name(of: command.text)
            throw DriverFinding(
                Problem(.unknown, "\(name) has not ended within \(deadline) s, and was killed: \(remedy)")
            )
        }
        guard !text.isEmpty, let answers = Self.answers(in: text), answers.count == commands.count else {
            let cause = MissingProgram.explaining(text) ?? "check its od, sed and tr"
            throw DriverFinding(.stepFailed, "its shell gave no usable answer: \(cause)")
        }
        return answers
    }

    /// The braces keep the shell from running a request that has arrived only in part.
    static func script(_ commands: [ShellCommand], deadline: Int? = nil) -> String {
        let library = NodeScript.quotedLibrary(of: commands.flatMap(\.libraries) + [.session])
        var lines = assignments(of: library, to: "ringbridge_library")
        var call = "run_commands \(deadline ?? 0)"
        for (index, command) in commands.enumerated() {
            let variable = "ringbridge_command\(index)"
            lines += assignments(of: NodeScript.quotedPieces(of: command.script), to: variable)
            call += " \(Shell.quoted(String(command.text.prefix { !$0.isNewline }))) \"$\(variable)\""
        }
        return (lines + [#"{ eval "$ringbridge_library""#, "\(call); }\n"]).joined(separator: "\n")
    }

    /// A busy node needs seconds to read a request, so it sends a keepalive after each piece.
    private static func assignments(of pieces: [String], to variable: String) -> [String] {
        pieces.enumerated().map { "\(variable)=\($0 == 0 ? "" : "$\(variable)")\($1); echo" }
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
    init(over session: SSHSession, queryTimeout: Double) {
        self.init { session.ask(Array($0.utf8), isRepeatable: $1, timeout: $2).reply }
        self.queryTimeout = Int(queryTimeout)
    }
}
