import WireFormat

/// The key for cached results: the sender's address and the destination endpoint. The source port is omitted, because
/// `udpu` senders use many.
struct Conversation: Hashable {
    var source: IPAddress
    var destination: Endpoint
}

/// A bounded cache of the scheme and key that matched each conversation.
struct ConversationTable {
    /// A scheme and the index of a key that matched.
    struct Fit: Hashable {
        var scheme: SecurityScheme
        var key: Int
    }

    /// The state of a conversation.
    struct Memory {
        /// The latest match.
        var fit: Fit?
        /// The number of packets that failed with all keys since the last match.
        var failures = 0
        /// The number of packets skipped since the failure limit was reached.
        var skipped = 0
        /// The time of the latest packet without a known key, in nanoseconds.
        var time: Int64?
    }

    /// The maximum number of conversations. Beyond it, the table is cleared and refilled.
    static let limit = 4096
    /// After this many packets of a conversation have failed with all keys, only every 256th is tried.
    static let failureLimit = 4
    static let retryInterval = 256
    /// A node that restarts may have another key, so the first packet after a pause of this many nanoseconds is tried
    /// too.
    static let pause: Int64 = 1_000_000_000
    /// The failure limit over all conversations, so that a flood of new ones costs no more.
    static let totalFailureLimit = 1024

    private var memories: [Conversation: Memory] = [:]
    private var total = Memory()
    /// A direct-mapped cache of the fits in `memories`, which spares most packets the dictionary's hash function.
    private var cache = [(conversation: Conversation, fit: Fit)?](repeating: nil, count: 256)

    var isEmpty: Bool { memories.isEmpty }

    /// The latest match in any conversation.
    private(set) var latestFit: Fit?

    /// The latest match in `conversation`.
    func fit(of conversation: Conversation) -> Fit? {
        if let cached = cache[Self.slot(of: conversation)], cached.conversation == conversation { return cached.fit }
        return memories[conversation]?.fit
    }

    private static func slot(of conversation: Conversation) -> Int {
        let destination = conversation.destination.address.bits &+ UInt64(conversation.destination.port) << 16
        return Int(truncatingIfNeeded: ((conversation.source.bits << 32 ^ destination) &* 0x9E37_79B9_7F4A_7C15) >> 56)
    }

    /// Records a match in `conversation`.
    mutating func remember(_ fit: Fit, in conversation: Conversation) {
        latestFit = fit
        total = Memory()
        makeRoom()
        memories[conversation] = Memory(fit: fit)
        cache[Self.slot(of: conversation)] = (conversation, fit)
    }

    /// Whether to try all keys on a packet of `conversation`. Call `remember` or `noteFailure` afterwards.
    mutating func isWorthTrying(_ conversation: Conversation, at time: Int64?) -> Bool {
        makeRoom()
        var memory = memories[conversation, default: Memory()]
        guard memory.failures >= Self.failureLimit else {
            return Self.isWorthTrying(&total, limit: Self.totalFailureLimit)
        }
        defer { memories[conversation] = memory }
        let previous = memory.time
        memory.time = time
        if let time, time &- (previous ?? time &- Self.pause) >= Self.pause { return true }
        return Self.isWorthTrying(&memory, limit: Self.failureLimit)
    }

    /// Records that no key matches a packet of `conversation`.
    mutating func noteFailure(in conversation: Conversation) {
        total.failures += 1
        memories[conversation, default: Memory()].failures += 1
    }

    private static func isWorthTrying(_ memory: inout Memory, limit: Int) -> Bool {
        guard memory.failures >= limit else { return true }
        memory.skipped += 1
        return memory.skipped % retryInterval == 0
    }

    private mutating func makeRoom() {
        guard memories.count >= Self.limit else { return }
        memories.removeAll(keepingCapacity: true)
        for slot in cache.indices { cache[slot] = nil }
    }
}
