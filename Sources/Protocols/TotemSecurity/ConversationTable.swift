import WireFormat

/// Who talks to whom, for what is remembered of it: the sender's address, and the endpoint it sends to. Source ports are left out, since
/// senders of `udpu` have many.
struct Conversation: Hashable {
    var source: IPAddress
    var destination: Endpoint
}

/// What fitted in which conversation, in a table of bounded size.
struct ConversationTable {
    /// A scheme and the number of a key that fitted.
    struct Fit: Hashable {
        var scheme: SecurityScheme
        var key: Int
    }

    /// What is known of a conversation.
    struct Memory {
        /// What fitted last.
        var fit: Fit?
        /// How many packets have been tried in vain with all keys since one fitted.
        var failures = 0
        /// How many packets have come since they are not tried any more.
        var skipped = 0
        /// When its latest packet without a key came, in nanoseconds.
        var time: Int64?
    }

    /// How many conversations are remembered; when there are more, all are forgotten and found again.
    static let limit = 4096
    /// A conversation has so many packets tried in vain with all keys; from then on only every 256th one is.
    static let failureLimit = 4
    static let retryInterval = 256
    /// A node that restarts may have another key, so the first packet after a pause of this many nanoseconds is tried too.
    static let pause: Int64 = 1_000_000_000
    /// The failure limit over all conversations, so that a flood of new ones costs no more.
    static let totalFailureLimit = 1024

    private var memories: [Conversation: Memory] = [:]
    private var total = Memory()
    /// A direct-mapped cache of the fits in `memories`, which spares most packets the dictionary's hash function.
    private var cache = [(conversation: Conversation, fit: Fit)?](repeating: nil, count: 256)

    /// Whether nothing is remembered.
    var isEmpty: Bool { memories.isEmpty }

    /// What fitted last, in any conversation.
    private(set) var latestFit: Fit?

    /// What fitted last in `conversation`.
    func fit(of conversation: Conversation) -> Fit? {
        if let cached = cache[Self.slot(of: conversation)], cached.conversation == conversation { return cached.fit }
        return memories[conversation]?.fit
    }

    private static func slot(of conversation: Conversation) -> Int {
        let destination = conversation.destination.address.bits &+ UInt64(conversation.destination.port) << 16
        return Int(truncatingIfNeeded: ((conversation.source.bits << 32 ^ destination) &* 0x9E37_79B9_7F4A_7C15) >> 56)
    }

    /// `fit` fits in `conversation`.
    mutating func remember(_ fit: Fit, in conversation: Conversation) {
        latestFit = fit
        total = Memory()
        makeRoom()
        memories[conversation] = Memory(fit: fit)
        cache[Self.slot(of: conversation)] = (conversation, fit)
    }

    /// Whether a packet of `conversation` is to be tried with all keys. To be followed by `remember` or `noteFailure`.
    mutating func isWorthTrying(_ conversation: Conversation, at time: Int64?) -> Bool {
        makeRoom()
        var memory = memories[conversation, default: Memory()]
        guard memory.failures >= Self.failureLimit else { return Self.isWorthTrying(&total, limit: Self.totalFailureLimit) }
        defer { memories[conversation] = memory }
        let previous = memory.time
        memory.time = time
        if let time, time &- (previous ?? time &- Self.pause) >= Self.pause { return true }
        return Self.isWorthTrying(&memory, limit: Self.failureLimit)
    }

    /// No key fits a packet of `conversation`.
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
