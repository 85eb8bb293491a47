/// What one build has sent, reduced to a bounded number of examples.
package struct Traffic: Sendable {
    /// The circumstances under which two builds should send the same values.
    struct Action: Sendable, Hashable {
        var message: String
        /// Nil if the values do not depend on the step or on the node.
        var step: String?
        var sender: UInt32?
    }

    /// A message that fits its layout, by name and length.
    private(set) var conforming: [String: [Int: SentMessage]] = [:]
    /// A message that does not, by name and length.
    private(set) var deviating: [String: [Int: Deviation]] = [:]
    /// A message for each combination of the values that are compared.
    private(set) var variants: [Action: [[SentMessage.Value]: SentMessage]] = [:]
    /// The first message of a synchronisation, by the order of the services in it.
    var syncOrders: [[String]: SentMessage] = [:]
    /// A datagram for each combination of dialect and encryption.
    var formats: [String: SentMessage] = [:]

    /// The examples kept for one name or action.
    static let exampleLimit = 8
    private static let stepDependentServices = ["votequorum.", "cfg.", "cmap."]

    package init() {}

    mutating func record(_ message: SentMessage, deviation: Deviation?, step: String) {
        if let deviation {
            keep(deviation)
        } else {
            keep(message)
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
        syncOrders.merge(other.syncOrders) { first, _ in first }
        formats.merge(other.formats) { first, _ in first }
    }

    /// The message of this name with the emptiest lists and the smallest payload, which is the one to compare.
    func shortest(_ name: String) -> SentMessage? {
        let examples = Array(conforming[name, default: [:]].values) + deviating[name, default: [:]].map(\.value.message)
        return examples.min { $0.length < $1.length }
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
    /// The fields that have the rule ``FieldRule/same``.
    var comparedFields: [Field] {
        let rules = FieldRule.rules(for: self)
        return fields.filter { if case .same = rules[$0.path] { true } else { false } }
    }
}
