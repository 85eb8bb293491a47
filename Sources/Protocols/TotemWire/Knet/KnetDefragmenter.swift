import WireFormat

/// Reassembles knet messages and detects duplicates (docs/protocol/knet.md#receiving).
///
/// It sees the packets of all senders to all receivers, as a capture does: every receiver gets its own copy of a
/// message, and a receiver with several links may get several. Memory is bounded for any input.
public struct KnetDefragmenter {
    /// The result of adding a data packet.
    public enum Outcome: Sendable, Equatable {
        /// A whole message.
        case whole
        /// The last missing fragment of a message, which is now in `message`.
        case complete(fragments: Int)
        /// A fragment of a message that is still incomplete.
        case incomplete(received: Int, fragments: Int)
        /// The receiver already has the message, from the packet with this mark.
        case repeated(mark: Int)
        /// The receiver has this fragment already.
        case repeatedFragment
        /// The fragment's number or size is invalid, so receivers drop it.
        case invalid
    }

    private struct Path: Hashable {
        var sender: UInt16
        var receiver: Receiver
    }

    /// A node if the owner of the address is known, otherwise the address.
    private enum Receiver: Hashable {
        case node(UInt16)
        case address(IPAddress)
    }

    private struct Unfinished {
        var path: Path
        var sequence: UInt16
        var fragments: KnetFragments
    }

    /// The maximum number of sender and receiver pairs. The least recently active one is evicted.
    public static let pathLimit = 512
    /// The maximum number of incomplete messages per pair, equal to a receiver's buffer count
    /// (docs/protocol/knet.md#fragments).
    public static let messageLimit = 32
    /// The limits on incomplete messages and their bytes over all pairs.
    public static let totalMessageLimit = 256
    public static let byteLimit = 8 << 20
    private static let addressLimit = 4096

    /// The index of each pair's window.
    private var indices: [Path: Int] = [:]
    private var windows: [(path: Path, window: KnetReceiveWindow, lastUse: Int)] = []
    private var nodes: [IPAddress: UInt16] = [:]
    /// Least recently updated first.
    private var unfinished: [Unfinished] = []
    private var bytesHeld = 0
    private var spareBuffers: [[UInt8]] = []
    private var uses = 0

    /// The message that was completed last.
    public private(set) var message: [UInt8] = []

    /// The number of messages abandoned for lack of memory, because they were too old, or because their fragments were
    /// inconsistent.
    public private(set) var abandoned = 0

    public init() {}

    /// Adds a data packet from `sender`. `mark`, at most 2^32 - 2, is the caller's id for the packet, and is reported
    /// for its duplicates.
    public mutating func add(
        _ data: KnetData,
        _ payload: UnsafeRawBufferPointer,
        from sender: UInt16,
        at source: IPAddress,
        to destination: IPAddress,
        mark: Int
    ) -> Outcome {
        let index = window(from: sender, at: source, to: destination)
        windows[index].window.noteData()
        if let earlier = windows[index].window.lookUp(data.sequence) { return .repeated(mark: Int(earlier)) }
        if data.isFragment {
            guard 1...data.fragmentCount ~= data.fragmentSequence, data.fragmentCount < UInt8.max else {
                return .invalid
            }
            abandonOvertaken(windows[index].path, by: windows[index].window.highest ?? data.sequence)
            let outcome = addFragment(payload, data, windows[index].path)
            guard case .complete = outcome else { return outcome }
            windows[index].window.deliver(data.sequence, mark: UInt32(truncatingIfNeeded: mark))
            return outcome
        }
        windows[index].window.deliver(data.sequence, mark: UInt32(truncatingIfNeeded: mark))
        return .whole
    }

    /// Notes a ping, which may show that `sender` has restarted.
    public mutating func note(_ ping: KnetPing, from sender: UInt16, at source: IPAddress, to destination: IPAddress) {
        let index = window(from: sender, at: source, to: destination)
        if windows[index].window.note(ping) { abandonAll(windows[index].path) }
    }

    // MARK: Sender and receiver pairs

    /// The window of a pair. A node with several links has several addresses, which are learned from what it sends.
    private mutating func window(from sender: UInt16, at source: IPAddress, to destination: IPAddress) -> Int {
        if nodes[source] != sender {
            if nodes.count >= Self.addressLimit { nodes.removeAll(keepingCapacity: true) }
            nodes[source] = sender
        }
        let path = Path(sender: sender, receiver: nodes[destination].map { .node($0) } ?? .address(destination))
        uses += 1
        let index = indices[path] ?? begin(path)
        windows[index].lastUse = uses
        return index
    }

    private mutating func begin(_ path: Path) -> Int {
        guard windows.count >= Self.pathLimit,
            let oldest = windows.indices.min(by: { windows[$0].lastUse < windows[$1].lastUse })
        else {
            windows.append((path, KnetReceiveWindow(), uses))
            indices[path] = windows.count - 1
            return windows.count - 1
        }
        abandonAll(windows[oldest].path)
        indices[windows[oldest].path] = nil
        indices[path] = oldest
        windows[oldest].path = path
        windows[oldest].window.reset()
        return oldest
    }

    // MARK: Fragments

    private mutating func addFragment(_ fragment: UnsafeRawBufferPointer, _ data: KnetData, _ path: Path) -> Outcome {
        var entry =
            removeUnfinished(data.sequence, path)
            ?? Unfinished(path: path, sequence: data.sequence, fragments: begin(data))
        let count = Int(data.fragmentCount)
        let isOfOneMessage = entry.fragments.count == count
        switch isOfOneMessage ? entry.fragments.add(fragment, sequence: Int(data.fragmentSequence)) : .contradictory {
        case .complete:
            entry.fragments.exchange(&message)
            keepBuffer(of: &entry)
            return .complete(fragments: count)
        case .contradictory:
            keepBuffer(of: &entry)
            abandoned += 1
            return .invalid
        case .repeated:
            put(entry)
            return .repeatedFragment
        case .stored:
            let received = entry.fragments.received
            put(entry)
            makeRoom(path)
            return .incomplete(received: received, fragments: count)
        }
    }

    private mutating func begin(_ data: KnetData) -> KnetFragments {
        KnetFragments(count: Int(data.fragmentCount), buffer: spareBuffers.popLast() ?? [])
    }

    private mutating func removeUnfinished(_ sequence: UInt16, _ path: Path) -> Unfinished? {
        guard let index = unfinished.firstIndex(where: { $0.sequence == sequence && $0.path == path }) else {
            return nil
        }
        bytesHeld -= unfinished[index].fragments.bytesHeld
        return unfinished.remove(at: index)
    }

    private mutating func put(_ entry: consuming Unfinished) {
        bytesHeld += entry.fragments.bytesHeld
        unfinished.append(entry)
    }

    private mutating func makeRoom(_ path: Path) {
        if unfinished.count(where: { $0.path == path }) > Self.messageLimit,
            let index = unfinished.firstIndex(where: { $0.path == path })
        {
            abandon(index)
        }
        while unfinished.count > Self.totalMessageLimit || bytesHeld > Self.byteLimit { abandon(0) }
    }

    /// A receiver reclaims a message once it is older than its buffer count allows (docs/protocol/knet.md#fragments).
    private mutating func abandonOvertaken(_ path: Path, by highest: UInt16) {
        for index in unfinished.indices.reversed() where unfinished[index].path == path {
            if highest &- unfinished[index].sequence > UInt16(Self.messageLimit) { abandon(index) }
        }
    }

    private mutating func abandonAll(_ path: Path) {
        for index in unfinished.indices.reversed() where unfinished[index].path == path { abandon(index) }
    }

    private mutating func abandon(_ index: Int) {
        var entry = unfinished.remove(at: index)
        bytesHeld -= entry.fragments.bytesHeld
        keepBuffer(of: &entry)
        abandoned += 1
    }

    private mutating func keepBuffer(of entry: inout Unfinished) {
        guard spareBuffers.count < 8 else { return }
        var buffer: [UInt8] = []
        entry.fragments.exchange(&buffer)
        spareBuffers.append(buffer)
    }
}
