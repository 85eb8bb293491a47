import ClusterServices
import Configuration
import EngineKit
import Logging
import Reporting
import WireFormat

/// A configuration that changes while the member runs.
extension TotemMember {
    /// Reads the configuration again and takes what corosync takes then (docs/protocol/totem-services.md#reload): the nodes with their
    /// addresses and votes, expected votes, `two_node`, timers and the version. Who is new there can join from now on. Without a valid file
    /// everything stays, and the answer is false.
    @discardableResult
    func takeChangedConfiguration(at now: Instant) -> Bool {
        let new: NodeConfiguration
        do throws(ConfigurationError) {
            new = try configuration.reread()
        } catch {
            logger.error("the configuration stays as it was: \(error)")
            fail("the configuration cannot be read")
            return false
        }
        guard case .totem(var ring) = new.side, ring.generation == totem.generation,
            ring.networks.count == totem.networks.count,
            let own = totem.peers.first(where: { $0.id == configuration.id }),
            ring.peers.contains(where: { $0.id == own.id && $0.addresses == own.addresses })
        else {
            logger.error("\(new.place.file): this node has another id, address or dialect there, or more networks: start it again")
            fail("the configuration is that of another node")
            return false
        }
        if ring.networks != totem.networks || ring.security != totem.security {
            logger.warning("\(new.place.file): ports, groups and security stay as they were until this node's process starts again")
        }
        ring.networks = totem.networks
        ring.security = totem.security
        ring.redundantRing = totem.redundantRing
        configuration = new
        totem = ring
        transport.setPeers(ring.peers)
        engine.reconfigure(Self.settings(new, ring), at: now, into: &effects)
        output.report(NodeReport("configuration").with("version", ring.configVersion).with("nodes", ring.peers.map(\.id)))
        return true
    }
}
