import TotemWire

/// Compares the traffic of two builds.
package struct WireComparison {
    package struct Side {
        let build: String
        let traffic: Traffic

        package init(build: String, traffic: Traffic) {
            self.build = build
            self.traffic = traffic
        }
    }

    /// A difference, seen from the build that departs from the known layout, or else from the new build.
    private struct Finding {
        var kind: WireChange.Kind
        var name: String
        var field: String?
        var offset = 0
        var summary: String
        var build: String
        var own: SentMessage
        var other: SentMessage?

        /// Lower layers come first, because they garble the higher ones, and what may be harmless comes last.
        var rank: (Int, SentMessage.Layer, Int, Int, String) {
            let isMinorUnknown = kind == .unknown && (own.layer == .service || other != nil)
            let isMinor = kind == .appended || isMinorUnknown || name == WireComparison.compression
            return (isMinor ? 1 : 0, own.layer, WireChange.Kind.allCases.firstIndex(of: kind) ?? 0, own.position, name)
        }
    }

    private static let compression = "compression"

    private let old: Side
    private let new: Side

    package init(old: Side, new: Side) {
        self.old = old
        self.new = new
    }

    /// At most one change for each kind of message, the likeliest cause of a failure first.
    package var changes: [WireChange] { ([knetVersionDifference].compactMap { $0 } + findings).map(change) }

    /// A Totem field in which only one build sends a value that the protocol rules out. The other build acts on that
    /// value, although the harm may show only under load or in a rare recovery.
    package var protocolViolation: WireChange? {
        findings.first { $0.kind == .layout && $0.own.layer == .totem && $0.field != nil && $0.other != nil }
            .map(change)
    }

    /// The padding that only one build has sent. It is none of the ``changes``, because a run has it only by chance.
    package var padding: WireChange? {
        let padders = [old, new].filter { $0.traffic.padded != nil }
        guard padders.count == 1, let message = padders[0].traffic.padded, let count = message.excess else {
            return nil
        }
        let build = padders[0].build
        let summary =
            "mcast from \(build) has \(Self.bytes(count)) of padding, for which corosync 2.4.6 drops the packet"
        let offset = message.length - count
        return change(
            Finding(kind: .appended, name: "mcast", offset: offset, summary: summary, build: build, own: message)
        )
    }

    private var findings: [Finding] {
        // Any of these garbles everything else.
        if let outermost = formatDifference ?? knetHeaderDifference { return [outermost] }
        for (side, other) in [(new, old), (old, new)] {
            if let finding = magic(of: side, from: other) ?? structure(of: side, from: other) { return [finding] }
        }
        let deviations = self.deviations(of: new, from: old) + self.deviations(of: old, from: new)
        var named: Set<String> = []
        let values = valueDifferences + disjointValues
        let others = [orderDifference, portDifference, compressionDifference].compactMap { $0 }
        let all = (deviations + values + others).sorted { $0.rank < $1.rank }
        return all.filter { named.insert($0.name).inserted }
    }

    private func change(_ finding: Finding) -> WireChange {
        let excerpts = [old.build, new.build].compactMap { build in
            let message = build == finding.build ? finding.own : finding.other
            return message.map { WireChange.Excerpt(of: $0, at: finding.offset, build: build) }
        }
        return WireChange(
            kind: finding.kind,
            message: finding.name,
            field: finding.field,
            offset: finding.offset,
            summary: finding.summary,
            excerpts: excerpts
        )
    }

    // MARK: One build against the other

    private typealias Example<Key> = (key: Key, value: SentMessage)

    /// The earliest example on each side that the other side lacks. Nil if one side merely has more, because timing
    /// decides how many variants a run shows.
    private static func conflict<Key>(_ old: [Key: SentMessage], _ new: [Key: SentMessage])
        -> (old: Example<Key>, new: Example<Key>)?
    {
        func earliest(in own: [Key: SentMessage], lackingIn other: [Key: SentMessage]) -> Example<Key>? {
            own.filter { other[$0.key] == nil }.min { $0.value.position < $1.value.position }
        }
        guard let first = earliest(in: old, lackingIn: new), let second = earliest(in: new, lackingIn: old) else {
            return nil
        }
        return (first, second)
    }

    private func contrast(_ newValue: String, _ oldValue: String) -> String {
        "\(newValue) from \(new.build), but \(oldValue) from \(old.build)"
    }

    private var formatDifference: Finding? {
        guard let (was, now) = Self.conflict(old.traffic.formats, new.traffic.formats) else { return nil }
        let summary = "packets are " + contrast(now.key, was.key)
        return Finding(kind: .format, name: "any", summary: summary, build: new.build, own: now.value, other: was.value)
    }

    private var knetVersionDifference: Finding? {
        guard let was = old.traffic.otherKnetVersion ?? old.traffic.shortest("ping"),
            let now = new.traffic.otherKnetVersion ?? new.traffic.shortest("ping"),
            let before = was.bytes.first, let after = now.bytes.first, before != after
        else { return nil }
        return Finding(
            kind: .format,
            name: "knet",
            field: "version",
            summary: "knet's version is " + contrast("\(after)", "\(before)"),
            build: new.build,
            own: now,
            other: was
        )
    }

    private var knetHeaderDifference: Finding? {
        guard let header = KnetHeaderChange(old: old.traffic, new: new.traffic) else { return nil }
        var summary = "knet's header has " + contrast("\(header.newLength) bytes", "\(header.oldLength)")
        if let data = Self.lengthSummary("the data header after it", growth: header.dataGrowth, build: new.build) {
            summary += ", and " + data
        }
        return Finding(
            kind: .layout,
            name: "knet",
            offset: KnetHeaderChange.knownLength,
            summary: summary,
            build: new.build,
            own: header.newPing,
            other: header.oldPing
        )
    }

    private var portDifference: Finding? {
        guard let (was, now) = Self.conflict(old.traffic.ports, new.traffic.ports) else { return nil }
        let summary = "the UDP port is " + contrast("\(now.key)", "\(was.key)")
        return Finding(
            kind: .setting,
            name: "port",
            summary: summary,
            build: new.build,
            own: now.value,
            other: was.value
        )
    }

    /// knet leaves short packets uncompressed, so a build that sends only those shows no method.
    private var compressionDifference: Finding? {
        let methods = [old, new].map { side in
            let names = side.traffic.compressions.keys.sorted().map { number in
                UInt8(exactly: number).flatMap(KnetCompression.init).map { "\($0.name)" } ?? "method \(number)"
            }
            return names.isEmpty ? "none" : names.joined(separator: " and ")
        }
        let examples = [old, new].map { side in
            side.traffic.compressions.min { $0.key < $1.key }?.value ?? side.traffic.shortest(SentMessage.knetData)
        }
        guard methods[0] != methods[1], let was = examples[0], let now = examples[1] else { return nil }
        return Finding(
            kind: .setting,
            name: Self.compression,
            field: "compress",
            offset: now["compress"]?.range.lowerBound ?? 0,
            summary: "the compression is " + contrast(methods[1], methods[0]),
            build: new.build,
            own: now,
            other: was
        )
    }

    private var orderDifference: Finding? {
        guard let (was, now) = Self.conflict(old.traffic.syncOrders, new.traffic.syncOrders) else { return nil }
        let orders = contrast(now.key.joined(separator: ", "), was.key.joined(separator: ", "))
        let summary = "the order of the synchronisation is " + orders
        return Finding(kind: .order, name: "sync", summary: summary, build: new.build, own: now.value, other: was.value)
    }

    private var valueDifferences: [Finding] {
        let findings: [Finding] = new.traffic.variants.compactMap { action, variants in
            guard let (was, now) = Self.conflict(old.traffic.variants[action] ?? [:], variants) else { return nil }
            let pairs = zip(was.value.comparedFields, now.value.comparedFields)
            guard let (before, after) = pairs.first(where: { $0.value != $1.value }) else { return nil }
            return finding(after, of: now.value, insteadOf: before.value, of: was.value)
        }
        return findings.sorted { ($0.own.position, $0.own.capture) < ($1.own.position, $1.own.capture) }
    }

    private var disjointValues: [Finding] {
        let findings: [Finding] = new.traffic.values.compactMap { name, values in
            guard let earlier = old.traffic.values[name], Set(earlier.keys).isDisjoint(with: values.keys),
                let (was, now) = Self.conflict(earlier, values),
                let before = was.value[name.path], let after = now.value[name.path]
            else { return nil }
            return finding(after, of: now.value, insteadOf: before.value, of: was.value)
        }
        return findings.sorted { $0.offset < $1.offset }
    }

    private func finding(
        _ field: SentMessage.Field,
        of message: SentMessage,
        insteadOf value: SentMessage.Value,
        of oldMessage: SentMessage
    ) -> Finding {
        let name = message.name
        let hasMoved = [old, new].count { $0.traffic.deviating[name] != nil } == 1
        let growth = hasMoved ? Self.growth(of: name, on: new, over: old) : 0
        return Finding(
            kind: hasMoved ? .layout : .value,
            name: name,
            field: field.path,
            offset: field.range.lowerBound,
            summary: (Self.lengthSummary(name, growth: growth, build: new.build) ?? name)
                + ": \(field.path) is " + contrast("\(field.value)", "\(value)"),
            build: new.build,
            own: message,
            other: oldMessage
        )
    }

    // MARK: Each build against the layouts

    private func magic(of side: Side, from other: Side) -> Finding? {
        guard side.traffic.conforming["token"] == nil, let own = side.traffic.shortest("totem.unknown"),
            let reference = other.traffic.shortest("token") ?? other.traffic.shortest("join"),
            let magic = reference["magic"], case .number(let number) = magic.value,
            !own.bytes.starts(with: reference.bytes.prefix(magic.range.upperBound))
        else { return nil }
        return Finding(
            kind: .format,
            name: "totem",
            field: magic.path,
            summary: "Totem's header has the magic number 0x\(String(number, radix: 16)) from \(other.build), "
                + "but not from \(side.build)",
            build: side.build,
            own: own,
            other: reference
        )
    }

    private func structure(of side: Side, from other: Side) -> Finding? {
        guard let change = SharedStructureChange(in: side.traffic, from: other.traffic),
            let summary = Self.lengthSummary(
                "\(change.subject) in Totem's messages",
                growth: change.growth,
                build: side.build
            )
        else { return nil }
        return Finding(
            kind: .layout,
            name: "totem",
            offset: change.offset,
            summary: summary,
            build: side.build,
            own: change.own,
            other: change.reference
        )
    }

    private func deviations(of side: Side, from other: Side) -> [Finding] {
        side.traffic.deviating.values.flatMap { examples in
            let deviations = examples.sorted { $0.key < $1.key }.map(\.value)
            let renumbered = deviations.compactMap { renumbering(of: $0, on: side, from: other) }
            return renumbered.isEmpty ? deviations.prefix(1).map { finding($0, on: side, from: other) } : renumbered
        }
    }

    /// A message that does not fit its id, but fits a message that only the other build seems to send.
    private func renumbering(of deviation: Deviation, on side: Side, from other: Side) -> Finding? {
        let message = deviation.message
        guard other.traffic.deviating[message.name] == nil else { return nil }
        let growth = Self.growth(of: message.name, on: side, over: other)
        let candidates = other.traffic.conforming.values.compactMap { $0[message.length] }.filter { candidate in
            // Messages that have all grown alike share a changed structure, whatever their new lengths coincide with.
            let hasGrownAlike = growth != 0 && growth == Self.growth(of: candidate.name, on: side, over: other)
            // With the same layout, another id would not explain why the message does not fit.
            let hasSameLayout = !message.isUnknown && candidate.fields.map(\.path) == message.fields.map(\.path)
            return candidate.layer == message.layer && candidate.name != message.name && !hasGrownAlike
                && side.traffic.conforming[candidate.name] == nil && !hasSameLayout
                && deviation.fits(layoutOf: candidate)
        }
        guard let original = candidates.min(by: { $0.name < $1.name }),
            let id = original["header.id"] ?? original["cmd"] ?? original["type"]
        else { return nil }
        if message.isUnknown, message.layer == .totem, let version = original["version"],
            let value = message.bytes.dropFirst(version.range.lowerBound).first, version.value != .number(UInt64(value))
        {
            return Finding(
                kind: .format,
                name: "totem",
                field: version.path,
                offset: version.range.lowerBound,
                summary: "Totem's version is \(value) from \(side.build), but \(version.value) from \(other.build)",
                build: side.build,
                own: message,
                other: original
            )
        }
        let meaning = message.isUnknown ? "an unknown \(id.path)" : "the \(id.path) of \(message.name)"
        return Finding(
            kind: .renumbered,
            name: original.name,
            field: id.path,
            offset: id.range.lowerBound,
            summary: "\(original.name) has \(meaning) from \(side.build)",
            build: side.build,
            own: message,
            other: original
        )
    }

    private func finding(_ deviation: Deviation, on side: Side, from other: Side) -> Finding {
        let message = deviation.message
        let name = message.name
        var growth = Self.growth(of: name, on: side, over: other)
        var finding = Finding(kind: .layout, name: name, summary: "", build: side.build, own: message)
        finding.offset = deviation.offset
        finding.other = other.traffic.conforming[name]?[message.length - growth] ?? other.traffic.shortest(name)
        if other.traffic.deviating[name] != nil, growth == 0 {
            finding.kind = .unknown
            finding.summary = "\(name) does not fit the known layout from either build"
            return finding
        }
        let detail: String
        switch deviation.kind {
        case .unknownMessage:
            finding.kind = .unknown
            detail = "the decoder does not know this message"
        case .impossibleValue(let field, let expected):
            finding.field = field.path
            if let counterpart = other.traffic.latest[name]?[message.sender], counterpart[field.path] != nil {
                finding.other = counterpart
            }
            let example = finding.other?[field.path].map { " (\($0.value) from \(other.build))" } ?? ""
            detail = "\(field.path) is \(field.value); expected \(expected)\(example)"
        case .unreadable(let problem):
            // Unless its header has changed, only this packet is wrong, and no other is its counterpart.
            guard growth == 0, side.traffic.conforming[name] != nil, let excess = message.excess, excess != 0 else {
                detail = problem
                break
            }
            finding.other = nil
            detail = "it is \(Self.bytes(abs(excess))) \(excess < 0 ? "shorter" : "longer") than its messages"
        case .surplus(let count):
            let isAtEnd = deviation.offset + count == message.length
            if isAtEnd, growth != 0 || finding.other == nil { finding.kind = .appended }
            if finding.other == nil { growth = count }
            detail = "\(count) extra bytes " + (isAtEnd ? "follow the last field" : "come with the payload")
        }
        let subject = Self.lengthSummary(name, growth: growth, build: side.build) ?? "\(name) from \(side.build)"
        finding.summary = subject + ": " + detail
        return finding
    }

    private static func growth(of name: String, on side: Side, over other: Side) -> Int {
        // While all lengths agree with the layout, they differ only by the contents of lists and payloads.
        let deviations = [side, other].flatMap { $0.traffic.deviating[name, default: [:]].values }
        // A changed layout shows in the shortest message too. A longer one can be wrong on its own.
        let hasMisfit = [side, other].contains { $0.traffic.shortest(name).flatMap(LayoutChecker.misfit) != nil }
        guard hasMisfit || deviations.isEmpty || name == SentMessage.knetData else { return 0 }
        return side.traffic.growth(of: name, over: other.traffic) ?? 0
    }

    private static func lengthSummary(_ name: String, growth: Int, build: String) -> String? {
        guard growth != 0 else { return nil }
        return "\(name) is \(bytes(abs(growth))) \(growth > 0 ? "longer" : "shorter") from \(build)"
    }

    private static func bytes(_ count: Int) -> String { count == 1 ? "1 byte" : "\(count) bytes" }
}
