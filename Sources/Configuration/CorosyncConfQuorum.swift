import ClusterServices
import EngineKit
import Reporting
import TotemWire

/// What corosync.conf says of votes (votequorum.5).
extension CorosyncConfReader {
    /// The quorum section.
    struct Quorum {
        var hasVoteQuorum = false
        var expectedVotes: UInt32?
        var ownVotes: UInt32?
        var options = VoteQuorumOptions()
    }

    /// The daemons keep quorum, half of the expected votes and one, in 8 bits (votequorum.c:197@cs3).
    private static let voteLimit: UInt64 = 510

    mutating func readQuorum(nodes: [CorosyncConf.Node]) throws(ConfigurationError) -> Quorum {
        var quorum = Quorum()
        guard let section = root.sections.first(where: { $0.name == "quorum" }) else { return quorum }
        for entry in section.entries {
            switch entry.key {
            case "provider":
                guard entry.value == "corosync_votequorum" else {
                    throw ConfigurationError(
                        entry.place,
                        "provider: \(entry.value) is unknown",
                        remedy: "write provider: corosync_votequorum"
                    )
                }
                quorum.hasVoteQuorum = true
            case "expected_votes": quorum.expectedVotes = UInt32(try number(entry, 1...65_535))
            case "votes":
                quorum.ownVotes = UInt32(try number(entry, 0...65_535))
                if !nodes.isEmpty { warn(entry.place, "quorum.votes has no effect beside a nodelist, where quorum_votes counts") }
            case "two_node": quorum.options.twoNode = try flag(entry)
            default: try readOption(entry, of: section, into: &quorum.options)
            }
        }
        if quorum.options.allowDownscale || quorum.options.tracksExpectedVotes, quorum.expectedVotes != nil, !nodes.isEmpty {
            // It gives way to the votes that were ever seen, and without any to the nodelist (docs/protocol/votequorum.md#quorum).
            quorum.expectedVotes = nil
            warn(section.place, "quorum.expected_votes has no effect with expected_votes_tracking, which allow_downscale implies")
        }
        try checkExpectedVotes(quorum.expectedVotes ?? nodes.reduce(0) { $0 + $1.votes }, place: section.place)
        try checkDevice(of: section, quorum.options)
        let expected = max(UInt64(quorum.expectedVotes ?? 0), nodes.reduce(0) { $0 + UInt64($1.votes) })
        guard generation < .corosync2 || expected < Self.voteLimit else {
            throw ConfigurationError(
                section.value("expected_votes")?.place ?? section.place,
                "\(expected) votes are expected, and corosync counts up to a quorum of 255: with more it begins again at 0",
                remedy: "give the nodes fewer votes, \(Self.voteLimit - 1) together at most"
            )
        }
        warnings += try quorum.options.settle(votes: nodes.reduce(0) { $0 + $1.votes }, place: section.place)
        return quorum
    }

    /// Reads what there is since corosync 2.
    private mutating func readOption(
        _ entry: CorosyncSection.Entry,
        of section: CorosyncSection,
        into options: inout VoteQuorumOptions
    ) throws(ConfigurationError) {
        guard generation >= .corosync2 else { return warnIfUnknown(entry, in: "quorum") }
        switch entry.key {
        case "wait_for_all": options.waitForAll = try flag(entry)
        case "last_man_standing": options.lastManStanding = try flag(entry)
        case "last_man_standing_window": options.lastManStandingWindow = try milliseconds(entry)
        case "allow_downscale": options.allowDownscale = try flag(entry)
        case "expected_votes_tracking": options.tracksExpectedVotes = try flag(entry)
        case "auto_tie_breaker":
            guard try flag(entry) else { return }
            guard let node = section.value("auto_tie_breaker_node") else {
                options.tieBreaker = .lowest
                return
            }
            options.tieBreaker = try VoteQuorumOptions.TieBreaker(node.value, key: node.key, place: node.place)
        case "auto_tie_breaker_node":
            guard section.value("auto_tie_breaker")?.value != "1" else { return }
            warn(entry.place, "\(entry.key) has no effect without auto_tie_breaker: 1")
        default: warnIfUnknown(entry, in: "quorum")
        }
    }

    /// corosync keeps the number of votes that it needs in 8 bits (votequorum.c:197@cs3): with 510 votes, half of them and one are 0, and every
    /// node is quorate alone.
    private func checkExpectedVotes(_ votes: UInt32, place: ConfigurationPlace) throws(ConfigurationError) {
        guard votes / 2 + 1 > UInt32(UInt8.max), generation >= .corosync2 else { return }
        throw ConfigurationError(
            place,
            "\(votes) votes are expected, and corosync cannot count a quorum above 255",
            remedy: "give the nodes fewer votes: 509 in all are the most"
        )
    }

    /// The daemons do not start with a quorum device and one of these (docs/protocol/votequorum.md#quorum).
    private mutating func checkDevice(of section: CorosyncSection, _ options: VoteQuorumOptions) throws(ConfigurationError) {
        for inner in section.sections {
            let others = [
                ("two_node", options.twoNode), ("last_man_standing", options.lastManStanding),
                ("auto_tie_breaker", options.tieBreaker != nil), ("allow_downscale", options.allowDownscale),
            ]
            if inner.name == "device", inner.value("model") != nil, let other = others.first(where: { $0.1 }) {
                throw ConfigurationError(
                    inner.place,
                    "a quorum device does not go together with \(other.0)",
                    remedy: "remove one of them; corosync itself refuses it too"
                )
            }
            warn(inner.place, "section quorum.\(inner.name) has no effect: no quorum device is counted")
        }
    }

    private mutating func warn(_ place: ConfigurationPlace, _ message: String) {
        warnings.append(ConfigurationWarning(place, message))
    }
}

extension VoteQuorumOptions {
    /// Settles what does not go together as the daemons do (docs/protocol/votequorum.md#quorum). `votes` are those of all nodes, or 0 where
    /// the configuration does not list them; `place` is where the options stand.
    mutating func settle(votes: UInt32, place: ConfigurationPlace) throws(ConfigurationError) -> [ConfigurationWarning] {
        guard tieBreaker != nil else { return [] }
        var warnings: [ConfigurationWarning] = []
        if twoNode {
            waitForAll = waitForAll ?? true
            twoNode = false
            warnings.append(ConfigurationWarning(place, "two_node has no effect beside auto_tie_breaker, but that it sets wait_for_all"))
        }
        // More than half of them, without the node that decides, could start anew beside the rest.
        guard votes % 2 == 1, waitForAll != true else { return warnings }
        guard !lastManStanding else {
            throw ConfigurationError(
                place,
                "auto_tie_breaker and last_man_standing need wait_for_all when the number of votes is odd",
                remedy: "set wait_for_all; corosync itself refuses it too"
            )
        }
        tieBreaker = nil
        warnings.append(ConfigurationWarning(place, "auto_tie_breaker has no effect without wait_for_all when the number of votes is odd"))
        return warnings
    }
}

extension VoteQuorumOptions.TieBreaker {
    /// `text` as `auto_tie_breaker_node` has it: `lowest`, `highest`, or node ids with blanks between them.
    init(_ text: String, key: String, place: ConfigurationPlace) throws(ConfigurationError) {
        let words = text.split { $0 == " " || $0 == "\t" }
        let nodes = words.compactMap { UInt32($0) }.filter { $0 > 0 }
        switch text {
        case "lowest": self = .lowest
        case "highest": self = .highest
        case _ where !nodes.isEmpty && nodes.count == words.count: self = .nodes(nodes)
        default:
            throw ConfigurationError(place, "\(key): \(text) names no node", remedy: "write lowest, highest or node ids, e.g. 1 3")
        }
    }
}
