import EngineKit

/// Problems that the greetings reveal. The lists hold node ids.
public struct PeerFindings: Sendable, Hashable {
    /// Between this node and other upgraded ones, in either direction.
    public var blocked: [BlockedPath] = []
    /// Nodes whose relay is too old to take part in the bypass.
    public var outdatedRelays: [UInt32] = []
    /// Nodes whose relay has another nodelist.
    public var otherConfigurations: [UInt32] = []
    /// Nodes whose relay keeps the bypass from happening, or has not followed it.
    public var holdouts: [UInt32] = []
    /// Nodes whose relay does not have this relay's completion on disk.
    public var unrecorded: [UInt32] = []

    public init() {}
}

extension Neighbours {
    func findings(at now: Instant) -> PeerFindings {
        var findings = PeerFindings()
        let completion = bypass.completion
        for neighbour in all {
            if let (first, last) = neighbour.mismatch, last - first > Self.peerTimeout, now - last < Self.peerTimeout {
                findings.otherConfigurations.append(neighbour.node)
            }
            if let session = neighbour.session, session.completion != completion || !session.isRecorded {
                findings.unrecorded.append(neighbour.node)
            }
            guard neighbour.state == .upgraded else { continue }
            guard neighbour.session != nil else {
                findings.outdatedRelays.append(neighbour.node)
                continue
            }
            guard neighbour.greeted - neighbour.expectedSince > Self.pathTimeout else { continue }
            if !completion.isBypassed { findings.blocked += blockedPaths(neighbour) }
            let hasWaited =
                completion.isBypassed || bypass.allUpgradedSince.map { now - $0 > Self.pathTimeout } ?? false
            if hasWaited, neighbour.progress.rawValue < bypass.progress.rawValue {
                findings.holdouts.append(neighbour.node)
            }
        }
        return findings
    }

    private func blockedPaths(_ neighbour: Neighbour) -> [BlockedPath] {
        guard let session = neighbour.session, !session.completion.isBypassed else { return [] }
        // As of its last greeting: a relay that has died is not behind a firewall.
        let heard = session.heard(since: neighbour.greeted - Self.pathTimeout)
        return ([.oldPort, .relayPort] + directPaths).flatMap { path in
            (heard & path.bit == 0 ? [BlockedPath(from: neighbour.node, to: node, path: path)] : [])
                + (session.confirmed & path.bit == 0 ? [BlockedPath(from: node, to: neighbour.node, path: path)] : [])
        }
    }
}
