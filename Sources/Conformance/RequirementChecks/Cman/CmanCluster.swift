import CmanWire
import WireFormat

/// The senders of one cluster, and what their packets have established. Each topic's checks are an extension.
final class CmanCluster {
    private static let mostPeers = 256
    /// docs/protocol/cman.md#node-ids
    static let highestID: UInt32 = 4096

    let number: UInt16
    let port: UInt16
    let verdicts: CmanVerdicts
    private let ledger: Ledger<CmanRequirement>
    private(set) var peers: [CmanPeer] = []
    /// The further addresses of the peers that have several.
    private var aliases: [IPAddress: CmanPeer] = [:]

    /// The requirements are those of protocol 5, so a cluster that shows only an earlier version is not judged.
    var hasEarlierVersion = false
    var hasLatestVersion = false

    var groups: [IPAddress] = []
    var troubles = 0
    var troubledAt = -Double.infinity
    /// The times of the last NODEDOWN, and of the last sign of a removal.
    var diedAt = -Double.infinity
    var removedAt = -Double.infinity
    var starts = 0
    var highestGeneration: UInt32 = 0
    var recentStarts: [CmanStart] = []
    var ending: CmanEnding?
    var settings = CmanSettings()

    init(number: UInt16, port: UInt16, ledger: Ledger<CmanRequirement>) {
        self.number = number
        self.port = port
        self.ledger = ledger
        verdicts = CmanVerdicts(ledger)
    }

    /// The peer behind an address that has not sent before.
    func peer(sending message: CmanSent) -> CmanPeer? {
        let address = message.source.address
        let owner =
            peers.first { $0.life.announced.contains(address) }
            ?? peers.first { peer in
                guard message.sourceID != 0, peer.id == message.sourceID, !peer.life.isGoing else { return false }
                let lead = peer.life.sequence.map { message.header.sequence.lead(over: $0) } ?? 0
                return message.kind == .ack || abs(lead) < CmanNumbered.window
            }
        if let owner, aliases.count < Self.mostPeers {
            aliases[address] = owner
            return owner
        }
        guard peers.count < Self.mostPeers else { return nil }
        peers.append(CmanPeer(index: peers.count, in: self, sending: message))
        return peers.last
    }

    var hasAliases: Bool { !aliases.isEmpty }

    func peer(at address: IPAddress) -> CmanPeer? {
        for peer in peers where peer.address == address { return peer }
        return aliases.isEmpty ? nil : aliases[address]
    }

    /// If several have used the id, the one that was heard last.
    func peer(withID id: UInt32) -> CmanPeer? {
        var found: CmanPeer?
        for peer in peers where id != 0 && peer.id == id && peer.heardAt >= found?.heardAt ?? -.infinity {
            found = peer
        }
        return found
    }

    func mark(_ peer: CmanPeer, at time: Double) -> CmanMark {
        CmanMark(time: time, run: peer.run, gaps: verdicts.gaps, troubles: troubles, starts: starts)
    }

    /// Whether no node has failed and no transition has begun since `mark`, and the capture has all of `peer`.
    func isCalm(_ peer: CmanPeer, since mark: CmanMark) -> Bool {
        mark.run == peer.run && mark.troubles == troubles && mark.starts == starts
    }

    func noteTrouble(at time: Double) {
        troubles += 1
        troubledAt = time
    }

    /// Records a test of up to three requirements, all of which `peer` has broken in `message` if it fails.
    @inline(__always)
    func require(
        _ holds: Bool,
        _ first: CmanRequirement,
        _ second: CmanRequirement? = nil,
        _ third: CmanRequirement? = nil,
        of peer: CmanPeer,
        in message: CmanSent,
        on ground: @autoclosure () -> CmanGround = .own,
        else complaint: @autoclosure () -> String
    ) {
        if holds {
            ledger.pass(first)
            if let second { ledger.pass(second) }
            if let third { ledger.pass(third) }
        } else {
            let requirements = [first, second, third].compactMap { $0 }
            verdicts.charge(peer, requirements, on: ground(), at: (message.frame, message.time), complaint())
        }
    }

    func check(_ message: inout CmanSent, from peer: CmanPeer) {
        if verdicts.hasPending { verdicts.decide(before: message.time - CmanTiming.heardAgain, among: peers) }
        defer { peer.heardAt = message.time }
        require(message.hasHeader, .header, of: peer, in: message, else: "a datagram ends inside the header")
        guard message.hasHeader, checkHeader(message, from: peer) else { return }
        checkIdentity(message, from: peer)
        checkActivity(message, from: peer)
        if message.kind == .ack {
            checkLayout(message, from: peer)
            return checkAck(message, from: peer)
        }
        guard checkSequence(&message, from: peer) else { return }
        defer { peer.life.latestKind = message.kind }
        checkLayout(message, from: peer)
        checkHeaderAck(message, from: peer)
        checkListIsEnded(message, from: peer)
        guard message.failure == nil else {
            // The checks of its later messages cannot know what it has said.
            peer.run += 1
            return
        }
        checkMeaning(message, from: peer)
    }

    private func checkMeaning(_ message: CmanSent, from peer: CmanPeer) {
        switch message.body {
        case .hello(let hello): check(hello, message, from: peer)
        case .newCluster(let announcement): check(announcement, message, from: peer)
        case .joinReq(let request): check(request, message, from: peer)
        case .joinAck(let answer): check(answer, message, from: peer)
        case .joinConf(let list), .masterView(let list): check(list, message, from: peer)
        case .confAck: checkConfAck(message, from: peer)
        case .startTrans(let start): check(start, message, from: peer)
        case .nominate(let start): checkNomination(start, message, from: peer)
        case .startAck(let answer): check(answer, message, from: peer)
        case .viewAck(let vote): check(vote, message, from: peer)
        case .endTrans(let end): check(end, message, from: peer)
        case .reconfig(let change): check(change, message, from: peer)
        case .leave(let leave): check(leave, message, from: peer)
        case .kill: checkKill(message, from: peer)
        case .nodeDown(let down): check(down, message, from: peer)
        case .barrier(let barrier): check(barrier, message, from: peer)
        case .listenReq(let query): noteListenRequest(query, message, from: peer)
        case .listenResp(let reply): checkListenReply(reply, message, from: peer)
        case .portClosed(let closed): notePortClosed(closed.port, message, from: peer)
        case .serviceManager(let service): check(service, message, from: peer)
        case .data: checkData(message, from: peer)
        case .ack, .joinRej, .transition, .unknown: break
        }
    }

    func finish() {
        checkGroups()
        checkPace()
        checkTieBreaks()
        if hasEarlierVersion, !hasLatestVersion { verdicts.discard() } else { verdicts.finish(peers) }
        // Peers refer to each other.
        for peer in peers { peer.restart() }
        (recentStarts, ending) = ([], nil)
    }
}
