/// What a node reports about its cluster.
struct QuorumReport: Equatable {
    struct Ring: Equatable {
        var representative: UInt32
        var sequence: UInt64
    }

    enum DeviceState: String {
        case absent = "not registered"
        case registered
        case voting
    }

    var members: [UInt32] = []
    var quorum = RingQuorum()
    var totalVotes = 0
    /// Empty for our member, which reports only the total.
    var votes: [Int: Int] = [:]
    var devices: [Int: DeviceState] = [:]
    var deviceName: String?
    var ring: Ring?

    /// `VOTEQUORUM_QDEVICE_NODEID`.
    private static let deviceNodeID: UInt32 = 0

    init() {}

    /// Reads the output of `corosync-quorumtool -s`.
    init(quorumtool lines: [String]) {
        var isInTable = false
        for line in lines {
            let words = line.split(separator: " ")
            if line.hasPrefix("Ring ID:") { ring = Self.ring(words.last ?? "") }
            if line.hasPrefix("Quorate:") { quorum.isQuorate = words.last == "Yes" }
            if line.hasPrefix("Expected votes:") { quorum.expectedVotes = Int(words.last ?? "") ?? 0 }
            if line.hasPrefix("Total votes:") { totalVotes = Int(words.last ?? "") ?? 0 }
            if line.hasPrefix("Quorum:"), words.count > 1 { quorum.neededVotes = Int(words[1]) ?? 0 }
            if isInTable { readMember(words) }
            if words.first == "Nodeid" { isInTable = true }
        }
        members.sort()
    }

    /// `2 1 A,V,NMW node2`. The third column exists only while a quorum device is registered.
    private mutating func readMember(_ words: [Substring]) {
        guard words.count > 1, let node = UInt32(words[0]), let count = Int(words[1]) else { return }
        let third = words.dropFirst(2).first ?? ""
        guard node != Self.deviceNodeID else {
            deviceName = third.hasPrefix("(") ? nil : String(third)
            return
        }
        members.append(node)
        votes[Int(node)] = count
        if third.contains(",") { devices[Int(node)] = third.hasPrefix("A,V,") ? .voting : .registered }
    }

    /// `1.1a` in hexadecimal, or in older releases `1/26`.
    private static func ring(_ text: Substring) -> Ring? {
        let radix = text.contains("/") ? 10 : 16
        let parts = text.split { "./".contains($0) }
        guard parts.count == 2, let node = UInt32(parts[0], radix: radix), let sequence = UInt64(parts[1], radix: radix)
        else { return nil }
        return Ring(representative: node, sequence: sequence)
    }
}
