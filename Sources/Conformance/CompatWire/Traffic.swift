import Dissection
import TotemWire

/// What one build has sent, reduced to a bounded number of examples.
package struct Traffic: Sendable {
    /// The circumstances under which two builds should send the same values.
    struct Action: Sendable, Hashable {
        var message: String
        /// Nil if the values do not depend on the step or on the node.
        var step: String?
        var sender: UInt32?
    }

    struct FieldName: Sendable, Hashable {
        var message: String
        var path: String
    }

    /// A message that fits its layout, by name and length.
    private(set) var conforming: [String: [Int: SentMessage]] = [:]
    /// A message that does not, by name and length.
    private(set) var deviating: [String: [Int: Deviation]] = [:]
    /// A message for each combination of the values that are compared.
    private(set) var variants: [Action: [[SentMessage.Value]: SentMessage]] = [:]
    /// A message for each value of the fields that have the rule ``FieldRule/overlapping``.
    private(set) var values: [FieldName: [SentMessage.Value: SentMessage]] = [:]
    /// The latest message that fits its layout, by name and sender.
    private(set) var latest: [String: [UInt32: SentMessage]] = [:]
    /// How many data packets of knet have their Totem message at each offset.
    private var totemOffsets: [Int: Int] = [:]
    /// The first message of a synchronisation, by the order of the services in it.
    var syncOrders: [[String]: SentMessage] = [:]
    /// A datagram for each combination of dialect and encryption.
    var formats: [String: SentMessage] = [:]
    /// A datagram for each destination port.
    var ports: [UInt16: SentMessage] = [:]
    /// A data packet of knet for each method that has compressed one.
    var compressions: [UInt64: SentMessage] = [:]
    /// The first packet with a version of knet that the decoder does not read.
    var otherKnetVersion: SentMessage?
    /// The first mcast of corosync 2 that has bytes after its messages.
    private(set) var padded: SentMessage?
    /// The first message that contradicts its own length. Receivers trust that length, and read beyond the message.
    package private(set) var wrongLength: String?

    /// The examples kept for one name or action.
    static let exampleLimit = 8
    static let portLimit = 32
    private static let stepDependentServices = ["votequorum.", "cfg.", "cmap."]

    package init() {}

    /// For a comparison in which one side was encrypted on purpose.
    package var withoutFormats: Traffic {
        var traffic = self
        traffic.formats = [:]
        return traffic
    }

    package var messageNames: Set<String> { Set(conforming.keys).union(deviating.keys) }

    /// The messages of which at least one does not fit its layout.
    package var deviatingNames: Set<String> { Set(deviating.keys) }

    mutating func record(_ message: SentMessage, deviation: Deviation?, step: String) {
        if let deviation {
            keep(deviation)
            wrongLength = wrongLength ?? message.lengthContradiction
        } else {
            keep(message)
            latest[message.name, default: [:]][message.sender] = message
            if padded == nil, message.dialect?.generation == .corosync2, message.excess ?? 0 > 0 { padded = message }
        }
        if let offset = message.totemOffset { totemOffsets[offset, default: 0] += 1 }
        let rules = FieldRule.rules(for: message)
        for field in message.fields {
            guard case .overlapping = rules[field.path] else { continue }
            keep(message, value: field.value, of: FieldName(message: message.name, path: field.path))
        }
        var action = Action(message: message.name)
        if Self.stepDependentServices.contains(where: message.name.hasPrefix) {
            action.step = step
            action.sender = message.sender
        }
        let values = message.comparedFields.map(\.value)
        if !values.isEmpty { keep(message, values: values, for: action) }
    }

    package mutating func add(_ other: Traffic) {
        for message in other.conforming.values.flatMap(\.values) { keep(message) }
        for deviation in other.deviating.values.flatMap(\.values) { keep(deviation) }
        for (action, examples) in other.variants {
            for (values, message) in examples { keep(message, values: values, for: action) }
        }
        for (field, examples) in other.values {
            for (value, message) in examples { keep(message, value: value, of: field) }
        }
        wrongLength = wrongLength ?? other.wrongLength
        padded = padded ?? other.padded
        otherKnetVersion = otherKnetVersion ?? other.otherKnetVersion
        latest.merge(other.latest) { $0.merging($1) { _, second in second } }
        totemOffsets.merge(other.totemOffsets, uniquingKeysWith: +)
        syncOrders.merge(other.syncOrders) { first, _ in first }
        formats.merge(other.formats) { first, _ in first }
        ports.merge(other.ports) { first, _ in first }
        compressions.merge(other.compressions) { first, _ in first }
    }

    /// The message of this name with the emptiest lists and the smallest payload, which is the one to compare.
    func shortest(_ name: String) -> SentMessage? {
        let examples = Array(conforming[name, default: [:]].values) + deviating[name, default: [:]].map(\.value.message)
        return examples.min { $0.length < $1.length }
    }

    /// The lengths of the examples of a message.
    func lengths(of name: String) -> Set<Int> {
        Set(conforming[name, default: [:]].keys).union(deviating[name, default: [:]].keys)
    }

    /// How much longer a message is than in `other`; nil if the examples do not tell.
    func growth(of name: String, over other: Traffic) -> Int? {
        guard let own = comparableLength(of: name), let reference = other.comparableLength(of: name) else { return nil }
        let growth = own - reference
        guard name.hasSuffix("mcast"), name != "cmap.mcast" else { return growth }
        // The load decides these lengths, so a single pair of them proves nothing.
        let (ours, theirs) = (lengths(of: name), other.lengths(of: name))
        return ours.count(where: { theirs.contains($0 - growth) }) >= min(2, max(ours.count, theirs.count))
            ? growth : nil
    }

    /// Fragments and path MTU probes can have any length.
    private func comparableLength(of name: String) -> Int? {
        switch name {
        case SentMessage.knetData: totemOffsets.max { ($0.value, $0.key) < ($1.value, $1.key) }?.key
        case "pmtud": nil
        // Only by chance does a run have a smaller ring than the whole cluster.
        case "commit-token": lengths(of: name).max()
        default: shortest(name)?.length
        }
    }

    private mutating func keep(_ message: SentMessage, value: SentMessage.Value, of field: FieldName) {
        guard values[field]?[value] == nil, values[field]?.count ?? 0 < Self.exampleLimit else { return }
        values[field, default: [:]][value] = message
    }

    private mutating func keep(_ message: SentMessage, values: [SentMessage.Value], for action: Action) {
        guard variants[action]?[values] == nil, variants[action]?.count ?? 0 < Self.exampleLimit else { return }
        variants[action, default: [:]][values] = message
    }

    private mutating func keep(_ message: SentMessage) {
        guard conforming[message.name]?[message.length] == nil else { return }
        Self.store(message, length: message.length, in: &conforming[message.name, default: [:]])
    }

    /// Prefers the lowest offset, which is the closest to the change.
    private mutating func keep(_ deviation: Deviation) {
        let message = deviation.message
        guard deviation.offset < deviating[message.name]?[message.length]?.offset ?? .max else { return }
        Self.store(deviation, length: message.length, in: &deviating[message.name, default: [:]])
    }

    private static func store<Example>(_ example: Example, length: Int, in examples: inout [Int: Example]) {
        examples[length] = example
        if examples.count > exampleLimit, let longest = examples.keys.max() { examples[longest] = nil }
    }
}

extension SentMessage {
    fileprivate var lengthContradiction: String? {
        func text(_ path: String, _ value: UInt64) -> String {
            "a \(name) of \(length) bytes whose \(path) is \(value) (frame \(frame))"
        }
        if let size = number("header.size"), size != length { return text("header.size", size) }
        let path = self["fraglen"] == nil ? "msglen" : "fraglen"
        let room = length - (self["message"]?.range.lowerBound ?? layoutEnd)
        return number(path).flatMap { $0 > room ? text(path, $0) : nil }
    }

    /// The fields that have the rule ``FieldRule/same``.
    var comparedFields: [Field] {
        let rules = FieldRule.rules(for: self)
        return fields.filter { if case .same = rules[$0.path] { true } else { false } }
    }
}
