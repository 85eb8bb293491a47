import Masking

/// Joins what the cman generation spreads over several lines into the events that later daemons log in one.
struct CmanFragments {
    private typealias Following = ArraySlice<LogStream.Entry>

    /// fenced and rgmanager react within this time and this many events.
    private static let reaction = 120 * Timestamp.second
    private static let lookahead = 64

    private let isCorosync1: Bool
    private var members: [UInt32]?
    private var list = CmanEvent.Fragment.present
    private var nameOfAddress: [String: String] = [:]
    /// fenced can log a loss before CLM has logged its lists.
    private var lastLoss: LogStream.Entry?

    /// `entries` are those of one host, in order of time.
    static func resolved(_ entries: [LogStream.Entry]) -> [LogStream.Entry] {
        guard entries.contains(where: { if case .cman = $0.kind { true } else { false } }) else { return entries }
        var state = CmanFragments(isCorosync1: entries.contains { $0.kind == .cman(.fragment(.ring)) })
        return entries.indices.flatMap { index in
            let deadline = entries[index].time.ordinal + reaction
            let following = entries[(index + 1)...].prefix(lookahead).prefix { $0.time.ordinal <= deadline }
            return state.kinds(of: entries[index], following).map(entries[index].meaning)
        }
    }

    private init(isCorosync1: Bool) { self.isCorosync1 = isCorosync1 }

    private mutating func kinds(of entry: LogStream.Entry, _ following: Following) -> [LogEvent.Kind] {
        switch entry.kind {
        case .pacemaker(.peer(_, isMember: false)): lastLoss = entry
        case .started: members = []
        // The node was upgraded, and now logs its changes itself.
        case .membership: members = nil
        case .members(let nodes) where isCorosync1: return change(to: nodes, following) + [entry.kind]
        // rgmanager's agents log under its name, and do not name their service.
        case .unrecognised where entry.level == .error:
            let service = following.prefix { $0.time.ordinal - entry.time.ordinal <= Timestamp.second }.compactMap(
                \.kind.service
            ).first
            if let service { return [.pacemaker(.agentError(resource: service))] }
        case .quorumDevice(isReachable: false): return [.cman(.quorumDiskFailed)]
        case .cman(.fragment(.address(let address))):
            let recent = lastLoss.flatMap { entry.time.ordinal - $0.time.ordinal <= Self.reaction ? [$0] : nil } ?? []
            return change(of: address, near: recent + Array(following))
        // At its start, rgmanager stops every resource, active or not. It names a service only if that has failed.
        case .cman(.fragment(.failure(.stop, _))) where !following.contains { $0.kind.service != nil }:
            return [.unrecognised]
        case .cman(.fragment(.failure(let action, let resource))):
            let service = following.lazy.compactMap(\.kind.service).first ?? resource
            let reason = Secrets.masked(entry.text)
            return [.pacemaker(.result(PacemakerEvent.Operation(service, action, on: nil, .failed(reason))))]
        case .cman(.fragment(let fragment)):
            if [.present, .left, .joined].contains(fragment) { list = fragment }
            return []
        default: break
        }
        return [entry.kind]
    }

    private mutating func change(to nodes: [UInt32], _ following: Following) -> [LogEvent.Kind] {
        defer { members = nodes }
        guard let before = members, before != nodes else { return [] }
        let left = Set(before).subtracting(nodes).sorted()
        let joined = Set(nodes).subtracting(before).sorted()
        // corosync 1 does not log whether a node sent a leave message, but only one that did not is fenced.
        let hasFailed = !left.isEmpty && following.contains(where: \.kind.isFencing)
        return [.membership(representative: nil, sequence: 0, joined: joined, left: left)]
            + (hasFailed ? [.failedToLeave(left)] : [])
    }

    /// CLM's addresses are needed only where no line has the members' ids.
    private mutating func change(of address: String, near: [LogStream.Entry]) -> [LogEvent.Kind] {
        guard members?.isEmpty != false, list != .present else { return [] }
        if list == .left, nameOfAddress[address] == nil, nameOfAddress.count < HostGrouping.limit {
            let names = near.compactMap(\.kind.lostPeer)
            nameOfAddress[address] = names.first { !nameOfAddress.values.contains($0) } ?? address
        }
        return nameOfAddress[address].map { [.pacemaker(.peer(name: $0, isMember: list == .joined))] } ?? []
    }
}

extension LogEvent.Kind {
    fileprivate var service: String? {
        switch self {
        case .cman(.fragment(.stopping(let service))): service
        case .pacemaker(.result(let operation)) where operation.outcome != .succeeded: operation.resource
        default: nil
        }
    }

    var lostPeer: String? {
        switch self {
        case .pacemaker(.peer(let name, isMember: false)), .pacemaker(.fenceDecided(let name, .nodeLost)): name
        default: nil
        }
    }
}
