import Bridging
import CmanNode
import CmanWire
import EngineKit
import WireFormat

/// What a process of the bridge does for one that was killed amid the join of a proxy: where a copy of ENDTRANS still comes, heirs of the dead
/// proxies answer it, pass the barrier, and leave in order. They know the members, and neither the dead nodes that views are compared with nor
/// what programs were told; so they do not stay, and the bridge has new proxies join as if nothing had been.
struct Succession: Sendable {
    /// The address that an heir speaks from. The bridge gets it for a proxy of its own when the heir is gone.
    struct Address: Sendable {
        var isHeld = false
        /// Whether the bridge wants it.
        var isWanted = false
        /// Whether the heir speaks.
        var isUsed = false
    }

    let join: UnfinishedJoin
    /// By node.
    var addresses: [UInt32: Address]
    /// When no copy of ENDTRANS comes any more.
    var deadline: Instant

    /// Whether an heir still waits for ENDTRANS.
    var isWaiting: Bool { addresses.values.contains { !$0.isUsed } }

    /// Nil when there is nothing to do for `join` at `now`, or nothing that helps.
    init?(_ join: UnfinishedJoin, timers: CmanTimers, at now: Instant) {
        // A master that misses other proxies, too, first tells of each, and waits as long for answers that do not come. A daemon looks after
        // its copies when it says HELLO (docs/protocol/cman-membership.md#b2).
        deadline = join.confirmed + timers.retransmit * Int64((timers.maxRetries + 1) * (join.members.count + 1)) + timers.hello
        guard !join.unanswered.isEmpty, join.confirmed <= now, now < deadline else { return nil }
        self.join = join
        addresses = Dictionary(uniqueKeysWithValues: join.unanswered.map { ($0, Address()) })
    }
}

extension LegacySide {
    // MARK: For the next process

    /// Has the next process know of a join, before the first datagram goes out that commits a proxy to it.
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

    // MARK: For the last one

    /// Asks for the addresses of proxies for which the process before left something to answer.
    mutating func beginSuccession(at now: Instant, into effects: inout BridgeEffects) {
        guard let join = configuration.unfinishedJoin, join.members.allSatisfy({ observer.addresses[$0] != nil }) else { return }
        self.join = join
        succession = Succession(join, timers: configuration.legacy.timers, at: now)
        for node in heirs { effects.report(.acquireAddress(node: node, side: .legacy)) }
    }

    /// Heirs that have had nothing to answer yet are not waited for.
    mutating func endSuccession(at now: Instant) { succession?.deadline = now }

    /// The nodes whose addresses are kept for heirs, ascending.
    var heirs: [UInt32] { succession?.addresses.keys.sorted() ?? [] }

    /// Notes whether the bridge wants the address of `node`; false when no heir has it or gets it.
    mutating func reserves(_ node: UInt32, isWanted: Bool) -> Bool {
        guard succession?.addresses[node] != nil else { return false }
        succession?.addresses[node]?.isWanted = isWanted
        return true
    }

    /// The address of `node` is held; false when it is for no heir.
    mutating func giveToHeir(_ node: UInt32) -> Bool {
        guard succession?.addresses[node] != nil else { return false }
        succession?.addresses[node]?.isHeld = true
        return true
    }

    /// The address of `node` cannot be had: there is no heir. Returns what was to become of the address, nil when it was for none.
    mutating func disinherit(_ node: UInt32, at now: Instant) -> Succession.Address? {
        guard let address = succession?.addresses.removeValue(forKey: node) else { return nil }
        removeProxies(at: now) { $0.id == node }
        return address
    }

    /// Addresses that heirs need no more.
    mutating func takeFreeAddresses(at now: Instant) -> [(node: UInt32, address: Succession.Address)] {
        guard let succession else { return [] }
        let free = succession.addresses.filter { node, address in
            address.isUsed ? index(of: node) == nil : succession.deadline <= now
        }
        for node in free.keys { self.succession?.addresses[node] = nil }
        if free.count == succession.addresses.count { self.succession = nil }
        return free.sorted { $0.key < $1.key }.map { ($0.key, $0.value) }
    }

    /// Looks whether a datagram is the ENDTRANS that dead proxies have not answered, and sets heirs in their places, to be handed it.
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
        // The members have begun another transition: this one waits for nobody.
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
