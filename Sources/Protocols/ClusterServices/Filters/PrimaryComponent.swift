import TotemWire
import WireFormat

/// The filter `ykd` of openais 0.80: a ring is primary when it has at least half of the last one that was
/// (docs/protocol/totem-sync.md#ykd).
///
/// Every member must come to the same decision at the same message, or some would wait for the others for ever. So the
/// rule is the daemons', with their weaknesses.
struct PrimaryComponent: Sendable {
    private enum Phase: Sendable {
        /// There is no ring, or the decision is made.
        case idle
        /// Waiting for every member's state.
        case exchanging
        /// Waiting for every member to confirm that this ring is primary.
        case attempting
    }

    private let addresses: [UInt32: [IPAddress]]
    private var phase = Phase.idle
    private var members: [UInt32] = []
    private var awaited: Set<UInt32> = []
    /// The last primary ring of each member that has reported one.
    private var lastPrimaries: [UInt32: YKDMessage.Session] = [:]
    private var highestSession: Int32 = 0
    private var state = YKDMessage.State()
    /// Whether the message of this phase goes out with the next token. Queued earlier, it could slip into the next
    /// ring.
    private var isDue = false

    /// Whether the present ring is primary; nil until that is decided.
    private(set) var isPrimary: Bool?

    /// The filter of a processor that starts: the last primary ring is itself alone.
    init(node: UInt32, addresses: [UInt32: [IPAddress]]) {
        self.addresses = addresses
        state.lastPrimary = YKDMessage.Session(0, of: [node])
        state.lastFormed = Array(repeating: YKDMessage.Session(0, of: []), count: YKDMessage.processorLimit)
        state.ambiguousSessions = state.lastFormed
    }

    /// The ring is over.
    mutating func abort() {
        phase = .idle
        isPrimary = nil
        isDue = false
    }

    /// A new ring has `members`.
    mutating func start(members: [UInt32]) {
        guard members.count <= YKDMessage.processorLimit else { return decide(false) }
        func address(_ id: UInt32) -> IPAddress { addresses[id]?.first ?? IPAddress(ipv4: id) }
        // Use the daemons' order, because the first of two sessions with the same number counts.
        self.members = members.sorted { address($0) < address($1) }
        lastPrimaries.removeAll()
        highestSession = 0
        begin(.exchanging)
    }

    /// The token has been passed on.
    mutating func tokenSent(into outbox: inout Outbox) {
        guard isDue else { return }
        isDue = false
        var message = YKDMessage()
        if phase == .exchanging { message.state = state }
        outbox.add(message, to: .ykd)
    }

    /// Handles a message of group `ykd`. Returns true if it makes the ring primary.
    mutating func receive(_ bytes: UnsafeRawBufferPointer, byteOrder: ByteOrder, from sender: UInt32) throws(WireError)
        -> Bool
    {
        var message = YKDMessage()
        if bytes.count > MemoryLayout.size(ofValue: message.id) { message.state = YKDMessage.State() }
        var reader = WireReader(bytes, byteOrder: byteOrder)
        try message.visit(&reader)
        switch phase {
        case .idle: return false
        case .exchanging:
            guard let theirs = message.state, awaited.remove(sender) != nil else { return false }
            lastPrimaries[sender] = theirs.lastPrimary
            highestSession = max(highestSession, theirs.sessionID)
            if awaited.isEmpty { attempt() }
            return false
        case .attempting:
            awaited.remove(sender)
            guard awaited.isEmpty else { return false }
            state.lastPrimary = YKDMessage.Session(state.sessionID, of: members)
            decide(true)
            return true
        }
    }

    private mutating func attempt() {
        let sessions = members.compactMap { lastPrimaries[$0] }
        let newest = sessions.map(\.sessionID).max()
        guard let last = sessions.first(where: { $0.sessionID == newest }) else { return decide(false) }
        let former = last.memberList.prefix(Int(max(0, last.memberListEntries)))
        guard 2 * former.count(where: members.contains) >= former.count else { return decide(false) }
        state.sessionID = highestSession &+ 1
        begin(.attempting)
    }

    private mutating func begin(_ next: Phase) {
        phase = next
        awaited = Set(members)
        isDue = true
    }

    private mutating func decide(_ verdict: Bool) {
        phase = .idle
        isPrimary = verdict
    }
}

extension YKDMessage.Session {
    fileprivate init(_ number: Int32, of members: [UInt32]) {
        self.init()
        sessionID = number
        memberListEntries = Int32(members.count)
        memberList = members + Array(repeating: 0, count: YKDMessage.processorLimit - members.count)
    }
}
