import Bridging
import CmanNode
import CmanWire
import EngineKit
import WireFormat

/// Recovery after a bridge process was killed during a proxy's join. If a copy of ENDTRANS still arrives, heirs of the
/// dead proxies answer it, pass the barrier and leave cleanly. Heirs know the members, but neither the dead nodes that
/// views are compared with nor what was reported to programs. So they do not stay, and the bridge then joins new
/// proxies as usual.
struct Succession: Sendable {
    /// The address that an heir sends from. The bridge gets it for its own proxy when the heir is gone.
    struct Address: Sendable {
        var isHeld = false
        /// Whether the bridge wants it.
        var isWanted = false
        /// Whether the heir has started.
        var isUsed = false
    }

    let join: UnfinishedJoin
    /// By node.
    var addresses: [UInt32: Address]
    /// When the last copy of ENDTRANS must have arrived.
    var deadline: Instant

    /// Whether an heir still waits for ENDTRANS.
    var isWaiting: Bool { addresses.values.contains { !$0.isUsed } }

    /// Nil if `join` needs no recovery at `now`, or if it is too late.
    init?(_ join: UnfinishedJoin, timers: CmanTimers, at now: Instant) {
        // A master that misses other proxies too first announces each loss, and waits as long each time for the missing
        // answers. A daemon checks its retransmissions when it sends HELLO (docs/protocol/cman-membership.md#b2).
        deadline =
            join.confirmed + timers.retransmit * Int64((timers.maxRetries + 1) * (join.members.count + 1))
            + timers.hello
        guard !join.unanswered.isEmpty, join.confirmed <= now, now < deadline else { return nil }
        self.join = join
        addresses = Dictionary(uniqueKeysWithValues: join.unanswered.map { ($0, Address()) })
    }
}

extension LegacySide {
    // MARK: Storing a join

    /// Stores a join for the next process, before sending the first datagram that commits a proxy to it.
    mutating func noteJoin(_ state: CmanState, of index: Int, at now: Instant, into effects: inout BridgeEffects) {
        let proxy = proxies[index].id
        if state == .transition, proxies[index].node.id == 0 {
            let others = proxies[index].node.members.lazy.filter { $0.state == .member && $0.id != 0 }.map(\.id)
            let members = (others + [proxy]).sorted()
            join = UnfinishedJoin(
                joiner: proxy,
                members: members,
                unanswered: Set(members.filter { self.index(of: $0) != nil }),
                confirmed: now
            )
        } else if state != .transitionComplete || join?.unanswered.remove(proxy) == nil {
            return
        }
        if let join { effects.report(.storeJoin(join)) }
    }

    // MARK: Recovering a join

    /// Requests the addresses of the proxies that the previous process left with unanswered messages.
    mutating func beginSuccession(at now: Instant, into effects: inout BridgeEffects) {
        guard let join = configuration.unfinishedJoin, join.members.allSatisfy({ observer.addresses[$0] != nil }) else {
            return
        }
        self.join = join
        succession = Succession(join, timers: configuration.legacy.timers, at: now)
        for node in heirs { effects.report(.acquireAddress(node: node, side: .legacy)) }
    }

    /// Stops waiting for heirs that have had nothing to answer yet.
    mutating func endSuccession(at now: Instant) { succession?.deadline = now }

    /// The nodes whose addresses are reserved for heirs, ascending.
    var heirs: [UInt32] { succession?.addresses.keys.sorted() ?? [] }

    /// Notes whether the bridge wants the address of `node`; false when no heir has it or gets it.
    mutating func reserves(_ node: UInt32, isWanted: Bool) -> Bool {
        guard succession?.addresses[node] != nil else { return false }
        succession?.addresses[node]?.isWanted = isWanted
        return true
    }

    /// Gives the acquired address of `node` to its heir. Returns false if it has no heir.
    mutating func giveToHeir(_ node: UInt32) -> Bool {
        guard succession?.addresses[node] != nil else { return false }
        succession?.addresses[node]?.isHeld = true
        return true
    }

    /// Cancels the heir of `node`, whose address cannot be acquired. Returns the address's state, or nil if there was
    /// no heir.
    mutating func disinherit(_ node: UInt32, at now: Instant) -> Succession.Address? {
        guard let address = succession?.addresses.removeValue(forKey: node) else { return nil }
        removeProxies(at: now) { $0.id == node }
        return address
    }

    /// Removes and returns the addresses that heirs no longer need.
    mutating func takeFreeAddresses(at now: Instant) -> [(node: UInt32, address: Succession.Address)] {
        guard let succession else { return [] }
        let free = succession.addresses.filter { node, address in
            address.isUsed ? index(of: node) == nil : succession.deadline <= now
        }
        for node in free.keys { self.succession?.addresses[node] = nil }
        if free.count == succession.addresses.count { self.succession = nil }
        return free.sorted { $0.key < $1.key }.map { ($0.key, $0.value) }
    }

    /// If the datagram is the ENDTRANS that dead proxies have not answered, starts heirs in their places to receive it.
    mutating func appointHeirs(
        _ datagram: UnsafeRawBufferPointer,
        from source: Endpoint,
        at now: Instant,
        into effects: inout BridgeEffects
    ) {
        guard let succession, succession.isWaiting else { return }
        switch CmanPacket(shapeOf: datagram).body {
        case .endTrans, .startTrans: break
        default: return
        }
        guard let packet = try? CmanPacket(reading: datagram), packet.header.cluster == clusterNumber,
            let master = UInt32(exactly: packet.header.sourceID), succession.join.members.contains(master),
            observer.addresses[master]?.contains(source) == true
        else { return }
        // The members have begun another transition, so the old one no longer needs an answer.
        guard case .endTrans(let end) = packet.body else { return endSuccession(at: now) }
        guard end.newNodeID == succession.join.joiner else { return }
        let members = configuration.nodes.filter { succession.join.members.contains($0.id) }.map {
            CmanMember(
                id: $0.id,
                name: $0.name,
                votes: UInt8(clamping: $0.votes),
                expectedVotes: configuration.expectedVotes,
                state: .member,
                addresses: $0.legacyAddresses
            )
        }
        for member in members {
            guard let address = succession.addresses[member.id], address.isHeld, !address.isUsed,
                let index = add(ProxyIdentity(id: member.id, name: member.name, votes: UInt32(member.votes)), at: now)
            else { continue }
            self.succession?.addresses[member.id]?.isUsed = true
            proxies[index].isHeir = true
            proxies[index].isLeaving = true
            run(index, at: now, into: &effects) { $0.succeed(among: members, master: master, at: now, into: &$1) }
        }
    }
}
