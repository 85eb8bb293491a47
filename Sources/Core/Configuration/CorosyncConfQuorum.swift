import ClusterServices
import EngineKit
import Reporting
import TotemWire

/// The quorum section (votequorum.5).
extension CorosyncConfReader {
    /// The daemons keep quorum, half of the expected votes plus one, in 8 bits (votequorum.c:197@cs3). With one more
    /// vote it wraps to 0, and every node is quorate alone.
    private static let mostVotes: UInt32 = 509

    private static let quorumKeys: Set<String> = ["provider", "expected_votes", "votes", "two_node"]
    private static let quorumKeysSinceCorosync2 = quorumKeys.union([
        "wait_for_all", "last_man_standing", "last_man_standing_window", "allow_downscale", "expected_votes_tracking",
        "auto_tie_breaker",
        "auto_tie_breaker_node",
    ])

    mutating func readQuorum() {
        guard let section = root.section("quorum") else { return }
        warnOfKeys(
            in: section,
            path: "quorum.",
            besides: generation < .corosync2 ? Self.quorumKeys : Self.quorumKeysSinceCorosync2
        )
        conf.hasVoteQuorum = choice("provider", in: section, ["corosync_votequorum"]) != nil
        conf.configuredExpectedVotes = number("expected_votes", in: section, 1...65_535).map { UInt32($0) }
        conf.ownVotes = number("votes", in: section, 0...65_535).map { UInt32($0) }
        if let entry = section.value("votes"), !conf.nodes.isEmpty {
            warn(entry.place, "quorum.votes has no effect with a nodelist; quorum_votes of each node counts")
        }
        var options = readOptions(section)
        if options.allowDownscale || options.tracksExpectedVotes, conf.configuredExpectedVotes != nil,
            !conf.nodes.isEmpty
        {
            // The setting is overridden by the highest votes ever seen, or else by the nodelist
            // (docs/protocol/votequorum.md#quorum).
            conf.configuredExpectedVotes = nil
            warn(
                section.place,
                "quorum.expected_votes has no effect with expected_votes_tracking, which allow_downscale implies"
            )
        }
        let expected = max(conf.expectedVotes, conf.votesOfNodes)
        if generation >= .corosync2, expected > Self.mostVotes {
            conflict(
                section.value("expected_votes")?.place ?? section.place,
                "the cluster expects \(expected) votes, but corosync's quorum overflows above 255",
                "lower expected_votes and the sum of quorum_votes to \(Self.mostVotes) or less"
            )
        }
        checkDevice(of: section, options)
        do throws(ConfigurationError) {
            let warnings = try options.settle(votes: conf.votesOfNodes, place: section.place)
            conf.warnings += warnings
        } catch {
            conf.quorumConflicts.append(error)
        }
        conf.quorumOptions = options
    }

    private mutating func readOptions(_ section: CorosyncSection) -> VoteQuorumOptions {
        var options = VoteQuorumOptions()
        options.twoNode = flag("two_node", in: section) == true
        guard generation >= .corosync2 else { return options }
        options.waitForAll = flag("wait_for_all", in: section)
        options.lastManStanding = flag("last_man_standing", in: section) == true
        options.allowDownscale = flag("allow_downscale", in: section) == true
        options.tracksExpectedVotes = flag("expected_votes_tracking", in: section) == true
        if let window = milliseconds("last_man_standing_window", in: section) { options.lastManStandingWindow = window }
        let node = section.value("auto_tie_breaker_node")
        guard flag("auto_tie_breaker", in: section) == true else {
            if let node { warn(node.place, "\(node.key) has no effect without auto_tie_breaker: 1") }
            return options
        }
        options.tieBreaker = .lowest
        do throws(ConfigurationError) {
            if let node {
                options.tieBreaker = try VoteQuorumOptions.TieBreaker(node.value, key: node.key, place: node.place)
            }
        } catch {
            conf.conflicts.append(error)
        }
        return options
    }

    private mutating func flag(_ key: String, in section: CorosyncSection) -> Bool? {
        number(key, in: section, 0...1).map { $0 == 1 }
    }

    /// The daemons do not start with a quorum device and one of these (docs/protocol/votequorum.md#quorum).
    private mutating func checkDevice(of section: CorosyncSection, _ options: VoteQuorumOptions) {
        let others = [
            ("two_node", options.twoNode), ("last_man_standing", options.lastManStanding),
            ("auto_tie_breaker", options.tieBreaker != nil),
            ("allow_downscale", options.allowDownscale),
        ]
        for inner in section.sections {
            if inner.name == "device", inner.value("model") != nil, let (other, _) = others.first(where: { $0.1 }) {
                let problem = "corosync does not start with both a quorum device and \(other)"
                conf.quorumConflicts.append(ConfigurationError(inner.place, problem, remedy: "remove one of them"))
            }
            warn(
                inner.place,
                """
                section quorum.\(inner.name) has no effect on ring members that Ringbridge runs: \
                they have no quorum device
                """
            )
        }
    }
}

extension VoteQuorumOptions {
    /// Resolves conflicting options as the daemons do (docs/protocol/votequorum.md#quorum). `votes` is the total of all
    /// nodes, or 0 if the configuration does not list them. `place` is the position of the options.
    mutating func settle(votes: UInt32, place: ConfigurationPlace) throws(ConfigurationError) -> [ConfigurationWarning]
    {
        guard tieBreaker != nil else { return [] }
        var warnings: [ConfigurationWarning] = []
        if twoNode {
            waitForAll = waitForAll ?? true
            twoNode = false
            warnings.append(
                ConfigurationWarning(
                    place,
                    "two_node has no effect with auto_tie_breaker, except that it enables wait_for_all"
                )
            )
        }
        // A majority of the votes without the tie-breaker node could form a second quorate partition.
        guard votes % 2 == 1, waitForAll != true else { return warnings }
        guard !lastManStanding else {
            throw ConfigurationError(
                place,
                "auto_tie_breaker and last_man_standing need wait_for_all when the number of votes is odd",
                remedy: "enable wait_for_all; corosync does not start without it"
            )
        }
        tieBreaker = nil
        warnings.append(
            ConfigurationWarning(
                place,
                "auto_tie_breaker has no effect without wait_for_all when the number of votes is odd"
            )
        )
        return warnings
    }
}

extension VoteQuorumOptions.TieBreaker {
    /// Parses a value of `auto_tie_breaker_node`: `lowest`, `highest`, or node ids separated by blanks.
    init(_ text: String, key: String, place: ConfigurationPlace) throws(ConfigurationError) {
        let words = text.split { $0 == " " || $0 == "\t" }
        let nodes = words.compactMap { UInt32($0) }.filter { $0 > 0 }
        switch text {
        case "lowest": self = .lowest
        case "highest": self = .highest
        case _ where !nodes.isEmpty && nodes.count == words.count: self = .nodes(nodes)
        default:
            throw ConfigurationError(
                place,
                "\(key): \(text) is not a valid tie-breaker",
                remedy: "use lowest, highest, or node ids separated by spaces"
            )
        }
    }
}
