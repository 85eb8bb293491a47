import CompatWire
import Reporting

/// Compares the wire format of another recording with that of a fixture's stored capture.
struct WireCheck {
    private static let shownChanges = 3
    /// Timing decides whether a recording has these messages.
    private static let incidental: Set<String> = [
        "merge-detect", "hold-cancel", "pmtud", "pmtud-reply", "cpg.joinlist", "cman.newcluster", "cman.nominate",
        "cman.portenq", "cman.portstatus",
    ]

    private let stored: RecordedTraffic
    private let new: RecordedTraffic
    private let changes: [WireChange]
    /// A port or a compression that whoever made the capture may have chosen.
    private let settings: [WireChange]

    init(stored: Fixture, new: Fixture) throws {
        let before = try RecordedTraffic.Cluster(of: stored)
        let after = try RecordedTraffic.Cluster(of: new)
        self.stored = try RecordedTraffic(of: stored, before.including(after))
        self.new = try RecordedTraffic(of: new, after.including(before))
        let traffic = new.origin == .encryptedScenario ? self.new.traffic.withoutFormats : self.new.traffic
        let found = WireComparison(
            old: .init(build: "the stored build", traffic: self.stored.traffic),
            new: .init(build: "the new build", traffic: traffic)
        ).changes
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
            let parts = changes.prefix(Self.shownChanges).map(Self.text) + Self.list("also changed", Set(rest))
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
        return .passed("\(compared.count) kinds of messages")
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

    private static func text(of change: WireChange) -> String {
        let frames = change.excerpts.reversed().map { "\($0.capture) frame \($0.frame)" }
        return "\(change.summary.visible) [offset \(change.offset), \(frames.joined(separator: ", "))]"
    }
}
