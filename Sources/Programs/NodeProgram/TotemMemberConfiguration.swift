import ClusterServices
import ClusterTransport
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
            logger.error("reload failed, keeping the current configuration: \(error)")
            fail("the configuration cannot be read")
            return false
        }
        guard let ring = totem.reloaded(from: new, of: configuration.id, logger: logger) else {
            fail("the reloaded configuration is for a different node")
            return false
        }
        configuration = new
        totem = ring
        transport.setPeers(ring.peers)
        engine.reconfigure(ProcessorConfiguration(new, ring), at: now, into: &effects)
        output.report(NodeReport("configuration").with("version", ring.configVersion).with("nodes", ring.peers.map(\.id)))
        return true
    }
}
