import CompatWire
import Reporting

/// Compares the wire format of another recording with that of a fixture's stored capture: for all senders together,
/// and then for each, so that a sound sender hides no wrong one.
struct WireCheck {
    private static let shownChanges = 3
    /// Timing decides whether a recording has these messages.
    private static let incidental: Set<String> = [
        "merge-detect", "hold-cancel", "pmtud", "pmtud-reply", "cpg.joinlist", "cman.newcluster", "cman.nominate",
        "cman.portenq", "cman.portstatus",
    ]

    /// Every member sends these, whatever its role.
    private static let ofEveryMember: Set<String> = [
        "token", "ping", "pong", "sync.barrier", "sync.service-build", "votequorum.nodeinfo", "cmap.mcast",
        "cman.transition", "cman.ack", "cman.barrier",
    ]
    /// A node's role or the moment decides these values, so only those of all senders together are compared.
    private static let situational: Set<String> = [
        "type", "reason", "opinion", "status", "total_votes", "listening", "port", "remote_port", "subcmd", "seqflags",
        "entries.state", "hello.flags", "flags", "name", "nodeid", "compress",
    ]

    private let stored: RecordedTraffic
    private let new: RecordedTraffic
    private let changes: [WireChange]
    /// For each message, the senders in which it has changed.
    private var senders: [String: [UInt32]] = [:]
    /// A port or a compression that whoever made the capture may have chosen.
    private let settings: [WireChange]

    init(stored: Fixture, new: Fixture) throws {
        let before = try RecordedTraffic.Cluster(of: stored)
        let after = try RecordedTraffic.Cluster(of: new)
        self.stored = try RecordedTraffic(of: stored, before.including(after))
        self.new = try RecordedTraffic(of: new, after.including(before))
        func compare(_ traffic: Traffic, with baseline: Traffic) -> [WireChange] {
            let traffic = new.origin == .encryptedScenario ? traffic.withoutFormats : traffic
            return WireComparison(
                old: .init(build: "the stored build", traffic: baseline),
                new: .init(build: "the new build", traffic: traffic)
            ).changes
        }
        var found = compare(self.new.traffic, with: self.stored.traffic)
        for (node, traffic) in self.new.senders.sorted(by: { $0.key < $1.key }) {
            // Only a few examples are kept, so the node's own come first.
            var baseline = self.stored.senders[node] ?? Traffic()
            baseline.add(self.stored.traffic)
            let misfits = self.stored.traffic.deviatingNames
            for change in compare(traffic, with: baseline) where !misfits.contains(change.message) {
                if !found.contains(where: { $0.message == change.message }) {
                    guard !Self.situational.contains(change.field ?? "") else { continue }
                    found.append(change)
                }
                if node != 0 { senders[change.message, default: []].append(node) }
            }
        }
        settings = found.filter { $0.kind == .setting && new.origin == .unknown }
        changes = found.filter { $0.kind != .setting || new.origin != .unknown }
    }

    private var missing: Set<String> { stored.traffic.messageNames.subtracting(new.traffic.messageNames) }
    private var misfits: Set<String> { stored.traffic.deviatingNames.intersection(new.traffic.deviatingNames) }

    /// A fixture without a `behaviour` sets `requiresMessages`, because nothing else shows that its scenario was run.
    func outcome(requiresMessages: Bool) -> CheckOutcome {
        let changes = changes.filter { $0.kind != .unknown || !misfits.contains($0.message) }
        if !changes.isEmpty {
            let rest = changes.dropFirst(Self.shownChanges).map(\.message)
            let parts = changes.prefix(Self.shownChanges).map(text) + Self.list("also changed", Set(rest))
            return .failed(parts.joined(separator: "; "))
        }
        if let first = new.firstUnreadable, stored.firstUnreadable == nil {
            let cause = first.isEncrypted ? "no key fits; pass the key with --key" : "they fit no known dialect"
            return .failed("\(new.unreadable) packets cannot be read, from frame \(first.frame) on: \(cause)")
        }
        let compared = stored.traffic.messageNames.subtracting(missing).subtracting(misfits)
        guard !compared.isEmpty else { return .failed("the captures share no message of cman, Totem or knet") }
        let absent = missing.subtracting(Self.incidental).sorted().joined(separator: ", ")
        if requiresMessages, !absent.isEmpty {
            let cause = settings.first?.summary ?? "check that it covers the fixture's whole scenario"
            return .failed("the new capture has no \(absent); \(cause)")
        }
        for (node, traffic) in stored.senders.sorted(by: { $0.key < $1.key }) where requiresMessages && node != 0 {
            let sent = new.senders[node]?.messageNames ?? []
            let lacking = traffic.messageNames.intersection(Self.ofEveryMember).subtracting(sent).sorted()
            guard lacking.isEmpty else { return .failed("node \(node) sends no \(lacking.joined(separator: ", "))") }
        }
        return .passed("\(compared.count) kinds of messages from \(new.senders.keys.count { $0 != 0 }) senders")
    }

    /// What could not be compared; nil if everything was.
    var omissions: String? {
        var parts = settings.map(\.summary) + Self.list("only in the stored capture", missing)
        parts += Self.list("only in the new one", new.traffic.messageNames.subtracting(stored.traffic.messageNames))
        parts += Self.list("outside the known layout in both", misfits)
        parts += Self.list("not covered", stored.otherProtocols.union(new.otherProtocols))
        if stored.unreadable > 0 {
            parts.append("\(stored.unreadable) stored and \(new.unreadable) new packets are unreadable")
        }
        return parts.isEmpty ? nil : parts.joined(separator: ", ")
    }

    private static func list(_ label: String, _ names: Set<String>) -> [String] {
        names.isEmpty ? [] : ["\(names.sorted().joined(separator: " ")) (\(label))"]
    }

    private func text(of change: WireChange) -> String {
        let frames = change.excerpts.reversed().map { "\($0.capture) frame \($0.frame)" }
        let nodes = (senders[change.message] ?? []).map { "node \($0)" }
        return "\(change.summary.visible) [offset \(change.offset), \((frames + nodes).joined(separator: ", "))]"
    }
}
