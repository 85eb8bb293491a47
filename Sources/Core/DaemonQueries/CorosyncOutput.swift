import UpgradeModel

/// A tool's output cannot be parsed.
public struct UnreadableOutput: Error, CustomStringConvertible {
    public let description: String

    init(of tool: String) { description = "the output of \(tool) cannot be read" }
}

extension CorosyncState {
    /// The keys to ask corosync-cmapctl for. corosync 2 has members and statistics below `runtime.totem`.
    static let cmapKeys = [
        "nodelist.", "quorum.", "totem.cluster_name", "runtime.config.totem.token", "runtime.members.",
        "runtime.totem.pg.mrp.srp.",
    ]

    /// Reads the output of `corosync-cmapctl`, of both maps, and of `corosync-quorumtool -s -i`, which fails without a
    /// quorum provider. `resolve` returns the addresses of a host name, and is asked only for nodes without `nodeid`.
    public init(cmap: String, quorumtool: String, resolve: (String) -> [String] = { _ in [] }) throws(UnreadableOutput)
    {
        self.init()
        let keys = CmapKeys(cmap)
        cluster = keys.values["totem.cluster_name"]
        quorumOptions = keys.below("quorum.")
        token = keys.values["runtime.config.totem.token"].flatMap { UInt32($0) }
        // Up to version 3.1.7, corosync subtracts a 32-bit time from a 64-bit one.
        tokenWait = keys.values["stats.srp.time_since_token_last_received"].flatMap { UInt64($0) }.map {
            UInt32(truncatingIfNeeded: $0)
        }
        isGathering = ["stats.srp.", "runtime.totem.pg.mrp.srp."].contains {
            keys.values[$0 + "continuous_gather"] ?? "0" != "0"
        }
        let known = keys.groups(below: "runtime.members.").merging(
            keys.groups(below: "runtime.totem.pg.mrp.srp.members.")
        ) { new, _ in new
        }
        if quorumOptions["provider"] == nil {
            members = known.filter { $0.value["status"] == "joined" }.map { Member(id: $0.key, votes: 1) }
        } else {
            try readQuorum(quorumtool)
        }
        members.sort { $0.id < $1.id }
        guard !members.isEmpty else { throw UnreadableOutput(of: "corosync-cmapctl") }
        // "r(0) ip(10.0.0.1) r(1) ip(10.1.0.1)"
        let addresses = known.compactMapValues {
            $0["ip"]?.split(separator: " ").first { $0.hasPrefix("ip(") }?.dropFirst(3).dropLast()
        }
        readNodes(keys.groups(below: "nodelist.node."), addresses: addresses.mapValues { String($0) }, resolve: resolve)
    }

    /// Whether two readings of the statistics show a retransmission with at least every other rotation, and more than a
    /// few.
    static func keepsRetransmitting(from first: CmapKeys, to second: CmapKeys) -> Bool {
        func growth(_ key: String) -> UInt64 { max(first.count(key), second.count(key)) - first.count(key) }
        return growth("mcast_retx") >= max(20, growth("orf_token_rx") / 2)
    }

    private mutating func readQuorum(_ text: String) throws(UnreadableOutput) {
        var fields: [Substring: Substring] = [:]
        var isInTable = false
        for line in text.split(separator: "\n") {
            let words = line.split(whereSeparator: \.isWhitespace)
            if words.starts(with: ["Nodeid", "Votes"]) {
                isInTable = true
            } else if isInTable {
                guard words.count > 1, let id = UInt32(words[0]), let votes = UInt32(words[1]) else {
                    throw UnreadableOutput(of: "corosync-quorumtool")
                }
                // The quorum device has its own row, with id 0. Its column is missing if it runs on no node.
                let flags = words.dropFirst(2).first?.split(separator: ",") ?? []
                let device: Device =
                    flags.starts(with: ["A", "V"]) ? .voting : flags.count == 3 ? .notVoting : .notRunning
                if id > 0 {
                    members.append(
                        Member(id: id, votes: votes, device: quorumOptions["device.model"] ?? "" == "" ? nil : device)
                    )
                }
            } else if let colon = line.firstIndex(of: ":") {
                fields[line[..<colon]] = line[colon...].dropFirst().split(separator: " ").first
            }
        }
        func number(_ name: Substring) -> UInt32? { fields[name].flatMap { UInt32($0) } }
        guard let total = number("Total votes"), let expected = number("Highest expected"),
            let needed = number("Quorum"),
            number("Nodes") == UInt32(exactly: members.count)
        else { throw UnreadableOutput(of: "corosync-quorumtool") }
        node = number("Node ID")
        quorum = QuorumMargin(
            total: UInt64(total),
            expected: UInt64(expected),
            needed: UInt64(needed),
            isQuorate: fields["Quorate"] == "Yes"
        )
    }

    private mutating func readNodes(
        _ list: [UInt32: [String: String]],
        addresses: [UInt32: String],
        resolve: (String) -> [String]
    ) {
        let ids = Dictionary(addresses.map { ($1, $0) }, uniquingKeysWith: min)
        var found: [UInt32: Node] = [:]
        hasNodelist = !list.isEmpty
        for (_, entry) in list.sorted(by: { $0.key < $1.key }) {
            var address = entry["ring0_addr"] ?? ""
            let name = entry["name"] ?? address
            if entry["nodeid"] == nil, ids[address] == nil,
                let known = resolve(address).first(where: { ids[$0] != nil })
            {
                address = known
            }
            guard let id = entry["nodeid"].flatMap({ UInt32($0) }) ?? ids[address] else {
                unidentified.append(name)
                continue
            }
            found[id] = Node(
                id: id,
                name: name,
                address: address,
                votes: entry["quorum_votes"].flatMap { UInt32($0) } ?? 1
            )
        }
        let unlisted = members.filter { found[$0.id] == nil }
        if unidentified.count <= unlisted.count { unidentified = [] }
        for member in unlisted {
            let address = addresses[member.id] ?? ""
            found[member.id] = Node(
                id: member.id,
                name: address.isEmpty ? "node \(member.id)" : address,
                address: address,
                votes: member.votes
            )
        }
        nodes = found.values.sorted { $0.id < $1.id }
    }
}

/// The lines `KEY (TYPE) = VALUE` that corosync-cmapctl prints.
package struct CmapKeys {
    package private(set) var values: [String: String] = [:]

    package init(_ text: String) {
        for line in text.split(separator: "\n") {
            let parts = line.split(separator: " ", maxSplits: 3, omittingEmptySubsequences: false)
            if parts.count == 4, parts[2] == "=" { values[String(parts[0])] = String(parts[3]) }
        }
    }

    /// A counter of the ring's statistics; 0 if there is none.
    func count(_ name: String) -> UInt64 { values["stats.srp.\(name)"].flatMap { UInt64($0) } ?? 0 }

    /// The values below `prefix`, by the rest of their keys.
    func below(_ prefix: String) -> [String: String] {
        Dictionary(values.filter { $0.key.hasPrefix(prefix) }.map { (String($0.dropFirst(prefix.count)), $1) }) {
            first,
            _ in first
        }
    }

    /// The values of `prefix` + NUMBER.KEY, by number and key.
    func groups(below prefix: String) -> [UInt32: [String: String]] {
        below(prefix).reduce(into: [:]) { groups, entry in
            let parts = entry.key.split(separator: ".", maxSplits: 1)
            if parts.count == 2, let number = UInt32(parts[0]) {
                groups[number, default: [:]][String(parts[1])] = entry.value
            }
        }
    }
}

/// Which nodes are in Pacemaker's process groups, from the output of `corosync-cpgtool -d '|'`.
public struct PacemakerGroups: Sendable {
    private var members: [Substring: Set<UInt32>] = [:]

    public init(_ listing: String) {
        // The names end in a null byte, which the tool escapes.
        let names: Set<Substring> = [#"cib\x00"#, #"crmd\x00"#, #"attrd\x00"#, #"stonith-ng\x00"#, #"pacemakerd\x00"#]
        for row in listing.split(separator: "\n").map({ $0.split(separator: "|", omittingEmptySubsequences: false) }) {
            if row.count == 3, names.contains(row[0]), let id = UInt32(row[2]) {
                members[row[0].dropLast(4), default: []].insert(id)
            }
        }
    }

    /// The nodes on which any Pacemaker daemon runs.
    public var nodes: Set<UInt32> { Set(members.values.joined()) }

    /// The nodes on which both the CIB manager and the controller run.
    package var nodesWithCIB: Set<UInt32> { members["cib", default: []].intersection(members["crmd", default: []]) }
}
