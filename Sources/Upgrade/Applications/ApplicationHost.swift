/// The node on which an application is asked, as root.
package struct ApplicationHost {
    package typealias Runner = (_ command: [String]) throws -> (status: Int32, output: String)

    let node: String
    let run: Runner
    /// Sleeps for so many seconds. Nil if the answer must come at once, as for `ringbridge status`.
    package var sleep: ((Double) -> Void)?

    /// The output of `run` includes the command's errors.
    package init(node: String, run: @escaping Runner) {
        self.node = node
        self.run = run
    }

    /// Throws unless the command succeeds. `tool` names it in the error.
    func lines(of tool: String, _ command: [String]) throws -> [Substring] {
        let (status, output) = try run(command)
        guard status == 0 else { throw QueryFailure(tool: tool, status: status, output: output) }
        return output.split(whereSeparator: \.isNewline)
    }

    /// The command that runs `words` in a login shell. That may be csh, so the words must need no quoting.
    static func login(as user: String, _ words: [String]) throws -> [String] {
        func isPlain(_ word: String) -> Bool {
            !word.isEmpty && word.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "._=-".contains($0)) }
        }
        guard ([user] + words).allSatisfy(isPlain), !user.hasPrefix("-") else {
            throw QueryFailure("a parameter or attribute of the resource is missing, or has special characters")
        }
        return ["su", "-", user, "-c", words.joined(separator: " ")]
    }
}

/// Why an application gave no usable answer.
struct QueryFailure: Error, CustomStringConvertible {
    let description: String

    init(_ description: String) { self.description = description }

    init(tool: String, status: Int32, output: String) {
        let lastLines = output.suffix(400).split(whereSeparator: \.isNewline).suffix(2).joined(separator: " ")
        description = "\(tool) exited with \(status)\(lastLines.isEmpty ? "" : ": \(lastLines)")"
    }

    static func unreadable(_ tool: String) -> QueryFailure { QueryFailure("the output of \(tool) cannot be read") }
}

/// The state of the copies, as the application itself reports it.
package struct ApplicationAnswer: Codable, Sendable, Equatable {
    /// The standbys that a commit waits for.
    package struct CommitQuorum: Codable, Sendable, Equatable {
        package var required: Int
        /// For how many seconds each candidate has been connected, by its name in lower case.
        package var standbys: [String: Double]

        package init(required: Int, standbys: [String: Double]) {
            self.required = required
            self.standbys = standbys
        }

        /// For how many seconds enough of them have been connected; nil while commits wait.
        package var age: Double? { standbys.values.sorted(by: >).dropFirst(max(required, 1) - 1).first }
    }

    /// By node.
    package var states: [String: SyncState]
    package var commitQuorum: CommitQuorum?
    /// The last commit that the primary replayed before its promotion, in seconds since 1970.
    package var lastReplayedCommit: Double?
    /// The primary's present position, if it cannot speak for its replicas. Each is then asked with this `goal`.
    package var position: LogPosition?

    package init(_ states: [String: SyncState]) { self.states = states }

    /// A primary's answer that holds for all of its replicas.
    init(replicasOf service: ReplicatedService, are state: SyncState) {
        states = [:]
        for copy in service.copies { states[copy.node] = copy.isPrimary ? .inSync : state }
    }
}

/// A step that Ringbridge never takes automatically, because it can destroy data.
package struct ManualStep: Codable, Sendable, Equatable {
    package var reason: String
    /// To be run as root on the node.
    package var command: [String]

    package init(_ reason: String, command: [String]) {
        self.reason = reason
        self.command = command
    }
}

/// The entry point of the fuzzer.
public enum ApplicationOutput {
    /// Gives `output` to every application as that of its tool, and returns how many have found a replica in sync.
    public static func acceptances(of output: String) -> Int {
        _ = try? DRBDResource.all(on: ApplicationHost(node: "node1") { _ in (0, output) })
        return ApplicationKind.allCases.count { kind in
            var service = ReplicatedService(kind, resource: "data", topLevel: "data-clone")
            service.copies = [Copy(on: "node1", isPrimary: true), Copy(on: "node2", isPrimary: false)]
            service.parameters = ["SID": "PRD", "InstanceName": "PRD_ASCS00_sap", "instance": "db2"]
            service.parameters["drbd_resource"] = "r0"
            let node = kind.application.respondents == .primary ? "node1" : "node2"
            var host = ApplicationHost(node: node) { _ in (0, output) }
            host.sleep = { _ in }
            _ = try? kind.application.risks(to: service, ofAbsence: 1800, on: host)
            _ = try? kind.application.staleDatabases(of: service, on: host)
            _ = try? kind.application.manualStep(for: service, on: host)
            if let position = (try? kind.application.ask(about: service, on: host))?.position {
                var replica = service
                replica.goal = position
                _ = try? kind.application.ask(about: replica, on: host)
            }
            return (try? kind.application.ask(about: service, on: host))?.states["node2"] == .inSync
        }
    }
}
