import CmanTools
import EngineKit
import LinuxRuntime
import Reporting
import UpgradeAgent
import UpgradeDriver

/// Carries an archive to or from a node, over a connection of its own. `NodeShell` holds its answers in memory.
struct NodeStream: Sendable {
    /// The script precedes the data on standard input.
    static let launcher = #"read -r size && script=$(head -c "$size") && eval "$script""#
    /// A login script may print anything before it.
    private static let marker = Array("\nringbridge-stream\n".utf8)
    private static let noiseLimit = 1 << 16
    private static let replyLimit = 16 << 20

    /// Starts `launcher` on the node.
    let connect: @Sendable () throws -> AgentConnection

    /// Runs `script` with the file `input`, and passes at most `limit` bytes of its output to `receive`.
    func run(_ script: String, input: String? = nil, limit: Int, seconds: Int, receive: ([UInt8]) throws -> Void) throws
    {
        let deadline = MonotonicClock.now() + .seconds(Int64(seconds))
        let connection = try connect()
        connection.isRaw = true
        let whole = "{ \(script)\n}"
        try Array("\(whole.utf8.count)\n\(whole)".utf8).withUnsafeBytes { try connection.send($0, until: deadline) }
        if let input { try ProgramFile.read(input) { try connection.send($0, until: deadline) } }
        var noise: [UInt8]? = []
        var count = 0
        let status = try connection.drain(until: deadline) { chunk in
            var bytes = chunk
            if let start = noise.map({ $0 + chunk }) {
                let end = start.firstRange(of: Self.marker)?.upperBound
                noise = end == nil ? start : nil
                bytes = Array(start[(end ?? start.count)...])
            }
            count += bytes.count
            guard count <= limit, noise?.count ?? 0 <= Self.noiseLimit else {
                throw DriverFinding(.stepFailed, "it sends more than the limit")
            }
            try receive(bytes)
        }
        guard status == 0, noise == nil else {
            let error = connection.lastError() ?? "the transfer has ended with status \(status)"
            throw DriverFinding(.stepFailed, PythonFailure.explaining(error) ?? error)
        }
    }

    /// Runs a script that changes the node's files, and answers with their names.
    func update(by script: String, input: String? = nil, seconds: Int) throws -> FileUpdate {
        var reply: [UInt8] = []
        try run(script, input: input, limit: Self.replyLimit, seconds: seconds) { reply += $0 }
        return try JSON.read(FileUpdate.self, from: reply)
    }
}
