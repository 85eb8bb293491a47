/// The daemon that serves cluster.conf on RHEL 4 and 5.
///
/// It keeps the file in memory. After a start it asks its peers, takes the copy of the first that has quorum, even an
/// older one, and writes that to its disk (ccs/daemon/cnx_mgr.c:383@ccs4).
package enum CCSD {
    /// What it says of its version.
    package enum Answer: Codable, Sendable, Equatable {
        /// The node has no ccsd by design, or runs no cman.
        case notAsked
        case silent
        case serves(Int)

        package var version: Int? { if case .serves(let version) = self { version } else { nil } }
    }

    static let query = ShellCommand(.survey, ["ccsd_version"], text: "ccs_test get /cluster/@config_version")

    /// From the result of `query`, which has a line such as ` Value = <7>`.
    package static func answer(_ result: ShellAnswer) throws(UnknownAnswer) -> Answer {
        let row = CmanOutput.rows(try result.listing()).first { $0.count == 3 && $0[0] == "Value" }
        guard let word = row?[2], word.hasPrefix("<"), word.hasSuffix(">") else { return .silent }
        return Int32(word.dropFirst().dropLast()).map { .serves(Int($0)) } ?? .silent
    }

    static func stop(_ generation: CmanGeneration) -> ShellCommand {
        let text = generation == .kernel ? "\(InitScript.ccsd.path) stop" : "kill $(pidof ccsd)"
        return ShellCommand(.cmanChanges, ["stop_ccsd", generation.rawValue], text: text)
    }

    static func start(_ generation: CmanGeneration) -> ShellCommand {
        let text = generation == .kernel ? "\(InitScript.ccsd.path) start" : "ccsd"
        return ShellCommand(.cmanChanges, ["start_ccsd", generation.rawValue], text: text)
    }
}
