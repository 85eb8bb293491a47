import CCrypto
import Reporting
import UpgradeDriver

/// How the driver and `ringbridge upgrade step` talk: one JSON object for each line, a reply for each request. Both are
/// the same build, so the format is not kept between releases.
package enum AgentProtocol {
    /// Who holds a node's lock.
    package struct Owner: Codable, Sendable, Equatable {
        package var plan: String
        /// The driver's host and the plan's directory there.
        package var driver: String

        package init(plan: String, driver: String) {
            self.plan = plan
            self.driver = driver
        }
    }

    package struct Envelope: Codable, Sendable {
        var request: AgentRequest
        var owner: Owner
        /// The recipient's name in the plan.
        var node: String
        /// The host that it is meant for, if that is known.
        var host: String?
        package var ring = RingAddresses()
        /// For how many seconds the driver accepts an observation.
        package var answerLifetime = UpgradePlan.usualAnswerLifetime
        /// The content of the request's files, by name. Keys travel here, and never in an argument list.
        var contents: [String: [UInt8]]
        /// The passwords of the configuration, which the node masks in what its tools print.
        package var secrets: [String]?

        package init(_ request: AgentRequest, owner: Owner, node: String, host: String?, contents: [String: [UInt8]]) {
            self.request = request
            self.owner = owner
            self.node = node
            self.host = host
            self.contents = contents
        }
    }

    package struct Response: Codable, Sendable {
        package var reply: AgentReply
        /// The commands that the request has run; nil if the node has not answered.
        package var log: [CommandRecord]?

        package init(_ reply: AgentReply, log: [CommandRecord]?) {
            self.reply = reply
            self.log = log
        }
    }

    /// Starts each reply, to distinguish it from the output of login scripts.
    package static let marker = "ringbridge-reply "

    /// Starts a line with the command that a node is running.
    package static let activityMarker = "ringbridge-running "

    /// The longest line: the largest CIB, with room for escapes.
    package static let lineLimit = 256 << 20

    /// SHA-256 in hexadecimal.
    package static func digest(of bytes: [UInt8]) -> String {
        var digest = [UInt8](repeating: 0, count: Int(SHA256_DIGEST_LENGTH))
        SHA256(bytes, bytes.count, &digest)
        return Hex.string(digest)
    }
}
