import DaemonQueries

/// The output of `cman_tool status`, which the kernel and the daemon spell differently.
package struct CmanStatus {
    private var fields: [String: [String]] = [:]

    package init(_ text: String) {
        for line in text.split(whereSeparator: \.isNewline) {
            let key = line.prefix { $0 != ":" }
            let words = line[key.endIndex...].dropFirst().split(whereSeparator: \.isWhitespace).map(String.init)
            fields[String(key.lowercased().map { $0 == "_" ? " " : $0 })] = words
        }
    }

    package var isKernel: Bool { fields["protocol version"] != nil }
    package var nodeName: String? { fields["node name"]?.first }
    package var addresses: [String] { fields["node addresses"] ?? [] }

    /// `nodes` is the output of `cman_tool nodes`. Nil if cman does not run.
    package func membership(nodes: String) -> CmanReport.Membership? {
        guard let state = fields["membership state"]?.first, state != "Not-in-Cluster" else { return nil }
        func number(_ key: String) -> Int? { fields[key]?.first.flatMap { Int32($0) }.map(Int.init) }
        var membership = CmanReport.Membership()
        membership.isSettled = state == "Cluster-Member"
        membership.votes = number("total votes") ?? 0
        membership.expectedVotes = number("expected votes") ?? 0
        membership.quorum = number("quorum") ?? 0
        // Otherwise "Activity blocked" follows the number.
        membership.isQuorate = number("quorum") != nil && fields["quorum"]?.count == 1
        membership.version = number("config version")
        for row in CmanOutput.rows(nodes) where row.dropLast().contains("M") {
            guard let name = row.last, let id = UInt32(row[0]) else { continue }
            membership.members[name] = id
            if isKernel { membership.votesByID[id] = UInt8(row[1]).map(Int.init) }
        }
        return membership
    }
}

/// Reads what the other tools of an old node print.
package enum CmanOutput {
    /// Nil if rgmanager has given no list. Without quorum, `clustat -x` succeeds all the same.
    package static func services(clustat text: String) -> [String: CmanReport.Service]? {
        let lines = text.utf8.split(separator: UInt8(ascii: "\n")).map { Substring($0) }
        guard let first = lines.firstIndex(where: { $0.contains("<clustat") }),
            let last = lines[first...].lastIndex(where: { $0.contains("</clustat>") }),
            let list = (try? CIBElement(lines[first...last].joined(separator: "\n")))?.first(where: {
                $0.name == "groups"
            })
        else { return nil }
        var services: [String: CmanReport.Service] = [:]
        for group in list.children {
            guard let name = group["name"] else { continue }
            let isFrozen = group["flags_str"]?.contains("frozen") == true
            let isQualified = name.hasPrefix("service:") || name.hasPrefix("vm:")
            services[isQualified ? name : "service:\(name)"] = CmanReport.Service(
                isFrozen ? .frozen : group["state_str"].flatMap { .init(rawValue: $0) } ?? .changing,
                owner: group["owner"],
                since: group["last_transition"].flatMap { UInt32($0) }.map(Double.init)
            )
        }
        return services
    }

    /// From `ip -o addr`.
    package static func addresses(_ text: String) -> [InterfaceAddress] {
        rows(text).compactMap { row in
            guard row.count > 3, row[2].hasPrefix("inet") else { return nil }
            let parts = row[3].split(separator: "/")
            // The name goes into a unit file.
            let isPlain = row[1].allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "._-".contains($0)) }
            guard parts.count == 2, let length = UInt8(parts[1]), isPlain else { return nil }
            return InterfaceAddress(String(parts[0]), prefixLength: Int(length), interface: row[1])
        }
    }

    /// The words of each line.
    package static func rows(_ text: String) -> [[String]] {
        text.split(whereSeparator: \.isNewline).map { $0.split(whereSeparator: \.isWhitespace).map(String.init) }
    }
}
