import Reporting
import StatusAPI
import UpgradeModel

extension RelayStatus {
    /// The relay's own status in `answer`; nil if that comes from another program.
    package init?(answer: [UInt8]) {
        guard let status = try? JSON.read(RelayStatus.self, from: answer), status.program == "relay" else { return nil }
        self = status
    }

    /// The status of the relay at `socket`, by default this host's; nil if no relay answers.
    package static func ask(_ socket: String?) -> RelayStatus? {
        (try? StatusEndpoint.ask(socket ?? RelayPaths.statusSocket)).flatMap(RelayStatus.init(answer:))
    }

    /// The relay's state for the upgrade model.
    package var state: RelayState {
        var state = RelayState(
            nodes: nodes.map { .init(id: $0.id, name: $0.name, standing: $0.standing) },
            progress: progress
        )
        state.completion = completion
        state.unrecorded = unrecorded
        state.problems = relayProblems
        state.hasDaemon = hasDaemon
        state.hasGuard = hasGuard
        return state
    }

    /// Replaces the relay's inferences with what the daemons report. `age` is the age of the relay's answer in seconds,
    /// and `action` is the guard's record, which the relay does not include.
    package mutating func assess(
        _ observation: ClusterObservation,
        age: Double = 0,
        guardAction action: GuardAction? = nil
    ) {
        var observation = observation
        if let other = observation.corosync.value?.node, other != node {
            observation.corosync = .unknown(
                "the corosync that answers is node \(other), and this is the relay of node \(node)"
            )
        }
        if let action, time <= action.time { hasDaemon = false }
        if observation.corosync.state == .running { hasDaemon = true }
        // The endpoint's thread keeps answering when the relay's event loop hangs.
        let hang =
            "the relay (process \(processID)) has done nothing for \(Int(min(max(age, 0), 1e9))) s: start it again"
        let known = age > Self.ageLimit ? [Problem(.relay, hang)] : []
        var assessment = Assessment(observation, relay: state, known: known)
        if let action, action.needsFencing || !hasDaemon {
            // The other problems advise starting something, which must wait.
            assessment = Assessment(
                [Problem(.guard, action.notice)] + (action.needsFencing ? [] : known),
                remedy: action.remedy
            )
            guardAction = action
        }
        observed = observation
        nodes = Self.nodes(of: observation.corosync.value, besides: nodes, standing: .silent)
        problems = assessment.problems.map(\.text)
        problemKinds = assessment.problems.map(\.kind)
        next = assessment.next
        nextStep = assessment.nextStep
    }

    /// The `known` nodes plus those that only corosync lists, which get `standing`. All get corosync's votes and
    /// membership.
    static func nodes(of corosync: CorosyncState?, besides known: [Node], standing: RelayState.NodeState) -> [Node] {
        let ids = Set(known.map(\.id))
        let others = (corosync?.nodes ?? []).filter { !ids.contains($0.id) }
        let members = Dictionary((corosync?.members ?? []).map { ($0.id, $0.votes) }) { first, _ in first }
        return
            (known
            + others.map { Node(id: $0.id, name: $0.name, address: $0.address, votes: $0.votes, standing: standing) })
            .map {
                node in
                var node = node
                node.isMember = corosync.map { _ in members[node.id] != nil }
                node.votes = members[node.id] ?? node.votes
                return node
            }
    }
}
