import Configuration
import Reporting
import WireFormat

/// The members of a running ring, from the output of `corosync-cmapctl` on one of its nodes. Votes come from the output
/// of `corosync-quorumtool -l`, if the text includes it.
public struct RunningMembers: Sendable, Hashable {
    /// A node that this ring has seen.
    struct Member: Sendable, Hashable {
        var id: UInt32
        /// Its address on each network.
        var addresses: [IPAddress] = []
        /// Whether the node is currently in the ring.
        var isJoined = false
        /// Nil if the text does not include the votes.
        var votes: UInt32?
        /// The first line that mentions the node.
        var place: ConfigurationPlace
    }

    /// By node id.
    private(set) var members: [Member] = []

    /// The prefix of a member's keys, as in `runtime.totem.pg.mrp.srp.members.1.ip`.
    private static let prefix = "runtime.totem.pg.mrp.srp.members."

    public init(contentsOf path: String) throws(ConfigurationError) {
        try self.init(text: try ConfigurationFile.text(of: path), file: path)
    }

    /// Reads `text`; `file` is for messages.
    init(text: String, file: String) throws(ConfigurationError) {
        var found: [UInt32: Member] = [:]
        var votes: [UInt32: UInt32] = [:]
        var isInTable = false
        for (index, line) in CorosyncSection.lines(of: text).enumerated() {
            let place = ConfigurationPlace(file: file, line: index + 1)
            if line.hasPrefix(Self.prefix) {
                try Self.read(line.dropFirst(Self.prefix.count), place, into: &found)
                continue
            }
            let words = line.split(whereSeparator: \.isWhitespace)
            if words.starts(with: ["Nodeid", "Votes"]) {
                isInTable = true
            } else if isInTable, words.count > 2, let id = UInt32(words[0]), let number = UInt32(words[1]) {
                votes[id] = number
            } else {
                isInTable = false
            }
        }
        members = found.values.filter { !$0.addresses.isEmpty }.sorted { $0.id < $1.id }
        for index in members.indices { members[index].votes = votes[members[index].id] }
        guard !members.isEmpty else {
            throw ConfigurationError(
                ConfigurationPlace(file: file),
                "lists no ring members (\(Self.prefix)*)",
                remedy: "save the output of `corosync-cmapctl` from a running node in it"
            )
        }
    }

    /// Reads the rest of a line: `1.ip (str) = r(0) ip(10.0.0.1) r(1) ip(10.1.0.1)`, or `1.status (str) = joined`.
    private static func read(
        _ rest: Substring,
        _ place: ConfigurationPlace,
        into found: inout [UInt32: Member]
    ) throws(ConfigurationError) {
        let parts = rest.split(separator: " = ", maxSplits: 1)
        let key = parts[0].prefix { $0 != " " }.split(separator: ".")
        guard parts.count == 2, key.count == 2, let id = UInt32(key[0]) else { return }
        switch key[1] {
        case "ip":
            let addresses = parts[1].split(separator: " ").compactMap { word in
                word.hasPrefix("ip(") && word.hasSuffix(")") ? IPAddress(String(word.dropFirst(3).dropLast())) : nil
            }
            guard !addresses.isEmpty else {
                throw ConfigurationError(
                    place,
                    "node \(id) has no address",
                    remedy: "save the output of `corosync-cmapctl` unchanged"
                )
            }
            found[id, default: Member(id: id, place: place)].addresses = addresses
        case "status": found[id, default: Member(id: id, place: place)].isJoined = parts[1] == "joined"
        default: break
        }
    }
}
