import WireFormat

/// Which node sends from which address. A faulty packet can name the wrong node, so the address decides.
struct AddressBook {
    /// How well a packet shows whose address it came from.
    enum Evidence: Comparable {
        /// The predecessor has sent its token there.
        case destination
        /// One field names the sender.
        case claim
        /// Two fields agree on the sender, or a commit token lists the address.
        case proof
    }

    private struct Entry {
        var address: IPAddress
        var node: UInt32
        var evidence: Evidence
        /// Several nodes have sent from it, as behind a relay or on the loopback interface.
        var isShared = false
    }

    /// Room for the largest ring on two networks.
    private static let limit = 768
    private var entries: [Entry] = []
    /// Two hosts of one network have used the same node id, so the capture mixes two clusters or a node and its clone.
    private(set) var hasTwins = false

    mutating func note(_ node: UInt32, at address: IPAddress, by evidence: Evidence) {
        guard let index = entries.firstIndex(where: { $0.address == address }) else {
            if evidence > .destination { noteTwin(of: node, at: address) }
            if entries.count < Self.limit { entries.append(Entry(address: address, node: node, evidence: evidence)) }
            return
        }
        if evidence > entries[index].evidence {
            if entries[index].evidence == .destination { noteTwin(of: node, at: address) }
            (entries[index].node, entries[index].evidence) = (node, evidence)
        } else if evidence == entries[index].evidence, evidence > .destination, entries[index].node != node {
            entries[index].isShared = true
        }
    }

    private mutating func noteTwin(of node: UInt32, at address: IPAddress) {
        let network = address.networkBytes.dropLast()
        let isTwin = { (entry: Entry) in
            entry.node == node && entry.evidence > .destination && entry.address != address
                && entry.address.networkBytes.dropLast() == network
        }
        if entries.contains(where: isTwin) { hasTwins = true }
    }

    /// Nil unless exactly one node is known to use the address.
    func node(at address: IPAddress, by evidence: Evidence = .claim) -> UInt32? {
        guard let index = entries.firstIndex(where: { $0.address == address }) else { return nil }
        return entries[index].isShared || entries[index].evidence < evidence ? nil : entries[index].node
    }
}
