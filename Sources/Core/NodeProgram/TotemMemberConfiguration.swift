import ClusterServices
import ClusterTransport
import Configuration
import EngineKit
import Logging
import Reporting
import WireFormat

/// A configuration that changes while the member runs.
extension TotemMember {
    /// Reloads the configuration and applies the settings that corosync does (docs/protocol/totem-services.md#reload):
    /// the nodes with their addresses and votes, expected votes, `two_node`, timers and the version. New nodes can then
    /// join. If the file is invalid, nothing changes and the result is false.
    @discardableResult
    func reloadConfiguration(at now: Instant) -> Bool {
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
        output.report(
            NodeReport("configuration").with("version", ring.configVersion).with("nodes", ring.peers.map(\.id))
        )
        return true
    }
}
