/// A message or a change on one side of the bridge, and what became of it on the other.
package struct Passage: Sendable, Hashable {
    package enum Subject: Sendable, Hashable {
        /// The target is 0 for all nodes.
        case message(port: UInt8, target: UInt32, length: Int)
        case join
        case departure
        case votes(UInt32)
        case expectedVotes(UInt32)

        /// Its name in JSON.
        package var name: StaticString {
            switch self {
            case .message: "message"
            case .join: "join"
            case .departure: "departure"
            case .votes: "votes"
            case .expectedVotes: "expected-votes"
            }
        }

        package var isMessage: Bool { if case .message = self { true } else { false } }
    }

    package enum Outcome: String, Sendable, CaseIterable {
        case crossed
        /// The other side had no native member to receive it.
        case noRecipient = "no-recipient"
        /// It did not cross, and its receivers saw the sender leave.
        case lostInGap = "lost-in-gap"
        /// It did not cross, and nothing told its receivers.
        case lost
        case doubled
        case reordered
        case altered
        /// A proxy sent it, but its node did not.
        case invented
        case notChecked = "not-checked"

        /// Whether the bridge has broken its promise (docs/upgrade/bridge-messages.md#what-clients-can-rely-on).
        package var isFault: Bool {
            switch self {
            case .lost, .doubled, .reordered, .altered, .invented: true
            case .crossed, .noRecipient, .lostInGap, .notChecked: false
            }
        }

        package var words: String {
            switch self {
            case .noRecipient: "without a recipient"
            case .lostInGap: "lost in an announced gap"
            case .lost: "lost without notice"
            case .notChecked: "not checked"
            case .crossed, .doubled, .reordered, .altered, .invented: rawValue
            }
        }
    }

    /// Why the capture cannot show an outcome.
    package enum Doubt: String, Sendable, CaseIterable {
        case captureEnds = "capture-ends"
        case captureBegins = "capture-begins"
        case packetsMissing = "packets-missing"
        case noListener = "no-listener"
        case listenerUnknown = "listener-unknown"
        case proxyJoining = "proxy-joining"
        case clocksUnknown = "clocks-unknown"
        case roleUnknown = "role-unknown"
        case sideMissing = "side-missing"
        case noBridge = "no-bridge"
        case nodeStayed = "node-stayed"
        case nodeAbsent = "node-absent"
        case superseded
        case votesWithheld = "votes-withheld"
        case backlog
        case groupUnknown = "group-unknown"

        package var words: String {
            switch self {
            case .captureEnds: "the capture ends too soon"
            case .captureBegins: "the capture begins too late"
            case .packetsMissing: "the capture lacks packets of that time"
            case .noListener: "no receiver was seen to listen on the port"
            case .listenerUnknown: "the bridge dropped it, and its receiver may already have been listening"
            case .proxyJoining: "a proxy was still joining"
            case .clocksUnknown: "the clocks of the files may differ"
            case .roleUnknown: "nothing shows which of the node's two members is the proxy"
            case .sideMissing: "the capture has no readable packet of the other side"
            case .noBridge: "no bridge was at work"
            case .nodeStayed: "only the proxy left"
            case .nodeAbsent: "the node itself was not seen"
            case .superseded: "another change followed too soon"
            case .votesWithheld: "the proxy has no votes, which the bridge may intend"
            case .backlog: "too many later messages were waiting"
            case .groupUnknown: "the original may be in a CPG group whose port is unknown"
            }
        }
    }

    package var subject: Subject
    package var node: UInt32
    /// The side on which the node is native.
    package var side: Side
    package var original: Mark?
    package var copy: Mark?
    package var outcome: Outcome
    package var doubt: Doubt?
    /// The frame that announced the gap; nil also if the receivers had never seen the sender.
    package var announcement: Mark?

    /// Nanoseconds from the original to the copy.
    package var delay: Int64? { original.flatMap { original in copy.map { $0.time &- original.time } } }

    /// Its earlier frame.
    package var mark: Mark? { original ?? copy }

    func resulting(in outcome: Outcome, copy: Mark? = nil) -> Passage {
        var passage = self
        passage.outcome = outcome
        passage.copy = copy ?? self.copy
        return passage
    }

    func doubted(_ doubt: Doubt) -> Passage {
        var passage = resulting(in: .notChecked)
        passage.doubt = doubt
        return passage
    }
}
