/// Checks that the scenario of a fixture took place in another recording.
///
/// The stored capture is the baseline, because the other checks have compared it with the daemons' reports. Times and
/// the numbers of rings may differ.
struct ScenarioCheck {
    /// A membership that lasts fewer seconds is an accident of timing.
    private static let lasting = 1.0
    /// A membership that lasts this many seconds has had the time to synchronise, even under loss.
    private static let settled = 10.0
    /// A departure may be logged this many seconds after its packets.
    private static let latency = 0.5
    /// cman on Totem logs one leave twice within this many seconds.
    private static let repetition = 1.5

    private let stored: CaptureTimeline
    private let new: CaptureTimeline
    private let expected: Expectations
    private let before: [Membership]
    private let after: [Membership]
    private let required: [Membership]

    /// `expected` are the expectations of the stored capture.
    init(stored: CaptureTimeline, new: CaptureTimeline, expected: Expectations) {
        self.stored = stored
        self.new = new
        self.expected = expected
        before = stored.memberships
        after = new.memberships
        // With unicast, a node that is alone sends nothing.
        required = Self.essential(before.filter { $0.members.count > 1 }, expected)
    }

    /// The memberships that every run of the scenario has.
    private static func essential(_ all: [Membership], _ expected: Expectations) -> [Membership] {
        // The author of a behaviour has removed what the scenario does not guarantee.
        guard expected.behaviour.rings.isEmpty else {
            return all.filter { expected.behaviour.rings.contains($0.members) }
        }
        let reported = Set(expected.views.map(\.members))
        let lastNames = Dictionary(all.map { ($0.side, $0.name) }) { _, later in later }
        let kept = all.filter { $0.duration >= lasting || lastNames[$0.side] == $0.name }
        return kept.indices.filter { index in
            let own = kept[index]
            let members = Set(own.members)
            let isOther = { (other: Membership) in other.side == own.side && other.members != own.members }
            guard !reported.contains(own.members), let next = kept[index...].first(where: isOther) else { return true }
            // If several nodes come or go at once, timing decides the steps between.
            let previous = kept[..<index].last(where: isOther)?.members ?? []
            let grows = members.isSuperset(of: previous) && members.isSubset(of: next.members)
            return !grows && !(members.isSubset(of: previous) && members.isSuperset(of: next.members))
        }.map { kept[$0] }
    }

    /// The ports of a ring are a matter of configuration, unless they tell the sides of a bridge apart.
    private func recorded(beside membership: Membership) -> [Membership] {
        let hasSide = after.contains { $0.side == membership.side }
        return after.filter { hasSide ? $0.side == membership.side : $0.side != .kernel && membership.side != .kernel }
    }

    /// Each node passes through its memberships in order. Others may come between.
    var memberships: CheckOutcome {
        guard !required.isEmpty else { return .skipped("the stored capture shows none of two or more nodes") }
        var sides: Set<Membership.Side> = []
        for first in required where sides.insert(first.side).inserted {
            let own = required.filter { $0.side == first.side }.map(\.members)
            let seen = recorded(beside: first).map(\.members)
            // The check `behaviour` has the order of its rings.
            let wanted = expected.behaviour.rings.isEmpty ? own : Array(own.prefix(1))
            if let difference = Self.firstDifference(wanted, in: seen) { return .failed(difference) }
        }
        return .passed("\(required.count) memberships")
    }

    private static func firstDifference(_ wanted: [[UInt32]], in seen: [[UInt32]]) -> String? {
        for node in Set(wanted.joined()).sorted() {
            let all = seen.filter { $0.contains(node) }
            var rest = all[...]
            var previous: [UInt32]?
            for members in wanted where members.contains(node) && members != previous {
                guard let index = rest.firstIndex(of: members) else {
                    let shown = all.isEmpty ? "it is in none" : "it is in \(Array(all.prefix(20)))"
                    let order = previous.map { " after \($0)" } ?? ""
                    return "node \(node) is never in the membership \(members)\(order); \(shown)"
                }
                rest = rest[(index + 1)...]
                previous = members
            }
        }
        return nil
    }

    /// Each node goes as often and in the same manner as in the stored capture. `unseen` lists the departures that not
    /// even the stored capture shows.
    var departures: (outcome: CheckOutcome, unseen: [Departure]) {
        var unseen: [Departure] = []
        var count = 0
        for (node, listed) in Dictionary(grouping: expected.departures, by: \.node).sorted(by: { $0.key < $1.key }) {
            var baseline = stored.exits(of: node, in: before)[...]
            var rest = new.exits(of: node, in: after)[...]
            var previous = -Double.infinity
            for departure in listed where departure.at - previous > Self.repetition {
                previous = departure.at
                baseline = baseline.drop { $0.at < departure.at - Self.latency }
                guard let exit = baseline.popFirst() else {
                    unseen.append(departure)
                    continue
                }
                guard let index = rest.firstIndex(where: { $0.manner == exit.manner }) else {
                    let shown = rest.first.map { "it \(Self.text($0.manner)) at \(yamlSeconds($0.at)) s" }
                    let text = "in the scenario, node \(node) \(Self.text(exit.manner)), but "
                    return (.failed(text + (shown ?? "the capture shows no such departure")), unseen)
                }
                rest = rest[(index + 1)...]
                count += 1
            }
        }
        return (count == 0 ? .skipped("the stored capture shows none") : .passed("\(count) departures"), unseen)
    }

    private static func text(_ manner: Exit.Manner) -> String {
        switch manner {
        case .silent: "drops out without a LEAVE"
        case .announced: "leaves cleanly"
        case .removal: "leaves with the reason removed"
        }
    }

    /// Every member completes the synchronisation of each required membership that completed it in the stored capture.
    var synchronisation: CheckOutcome {
        var count = 0
        var doubt: String?
        for model in required where model.isFormedHere {
            let needs = Self.needs(model)
            guard !needs.isEmpty, Self.shortfall(of: model, needs) == nil else { continue }
            let formed = recorded(beside: model).filter { $0.members == model.members && $0.isFormedHere }
            guard let last = formed.last else {
                // Under a behaviour, the stored capture may have formed it again by accident.
                guard expected.behaviour.rings.isEmpty else { continue }
                return .failed("the capture does not show the membership \(model.members) being formed")
            }
            let hasCompleted = formed.contains { Self.shortfall(of: $0, needs) == nil }
            // Some scenarios show a synchronisation that hangs.
            let mayHang = before.contains {
                $0.members == model.members && $0.isFormedHere && $0.duration >= Self.settled
                    && Self.shortfall(of: $0, needs) != nil
            }
            for membership in hasCompleted ? formed.filter({ $0.duration >= Self.settled && !mayHang }) : [last] {
                guard let shortfall = Self.shortfall(of: membership, needs) else { continue }
                guard shortfall.count <= membership.missing else { return .failed(shortfall.text) }
                doubt = doubt ?? "\(shortfall.text), but the capture has missed \(membership.missing) of its messages"
            }
            count += 1
        }
        if let doubt { return .skipped(doubt) }
        return count == 0 ? .skipped("the scenario completes none") : .passed("\(count) memberships")
    }

    /// How often each member must take each step.
    private static func needs(_ membership: Membership) -> [Membership.Step: Int] {
        // cman repeats its TRANSITION at will.
        membership.steps.reduce(into: [:]) { $0[$1.key] = $1.key == .serviceBarrier ? $1.value.values.max() : 1 }
    }

    /// The member that is furthest behind, and the number of messages that all members lack.
    private static func shortfall(of membership: Membership, _ needs: [Membership.Step: Int])
        -> (text: String, count: Int)?
    {
        let own = Self.needs(membership)
        for step in Membership.Step.allCases {
            guard let least = needs[step] else { continue }
            let needed = max(least, own[step] ?? 0)
            let sent = membership.members.map { (node: $0, count: membership.steps[step]?[$0] ?? 0) }
            guard let fewest = sent.map(\.count).min(), fewest < needed else { continue }
            let nodes = sent.filter { $0.count == fewest }.map { "node \($0.node)" }.joined(separator: ", ")
            let amount = fewest == 0 ? "no" : "only \(fewest) of \(needed)"
            return (
                "\(membership.name) of \(membership.members) has \(amount) \(step.message) from \(nodes)",
                sent.reduce(0) { $0 + needed - $1.count }
            )
        }
        return nil
    }
}
