import BridgeConfiguration
import BridgeDecisions
import BridgeStandby
import ClusterTransport
import Configuration
import EngineKit
import LinuxRuntime
import Logging
import Reporting
import Sides
import TotemNode
import WireFormat

/// Reloads the configuration, without blocking the loop.
extension BridgeProcess {
    /// The interval at which a reload in progress is polled.
    private static let reloadPoll = Interval.milliseconds(50)

    mutating func beginReload(at now: Instant) {
        guard reload == nil else {
            mustReload = true
            return
        }
        do throws(SystemCallError) {
            reload = try SettingsReload(of: settings.place.file)
            nextReloadPoll = now + Self.reloadPoll
        } catch {
            logger.error("reload failed, keeping the current configuration: \(error)")
        }
    }

    mutating func finishReload(at now: Instant) {
        nextReloadPoll = now + Self.reloadPoll
        guard let result = reload?.result else { return }
        reload = nil
        apply(result, at: now)
        settle(at: now)
        if mustReload {
            mustReload = false
            beginReload(at: now)
        }
    }

    /// Applies fencing, and what corosync reloads at run time: the ring's nodes, votes, timers and the version.
    private mutating func apply(_ result: Result<BridgeSettings, ConfigurationError>, at now: Instant) {
        do throws(ConfigurationError) {
            let new = try result.get()
            settings.corosyncConf = new.corosyncConf
            settings.totemClusterConf = new.totemClusterConf
            let hasOtherLinks = settings.nodes.contains {
                new.secondAddresses[$0.id] != settings.secondAddresses[$0.id]
            }
            // A change of votes reaches the bridge through the members.
            let hasSameNodes = new.nodes.elementsEqual(settings.nodes) {
                ($0.id, $0.name, $0.legacyAddress, $0.totemAddress) == (
                    $1.id, $1.name, $1.legacyAddress, $1.totemAddress
                )
            }
            if !hasSameNodes || hasOtherLinks {
                logger.error(
                    "\(new.place.file): the bridged nodes have changed; restart the bridge to apply the change"
                )
            }
            if let missing = new.missingFencing {
                logger.error("keeping the current fence method: \(missing.sentence)")
            } else {
                settings.fencing = new.fencing
            }
            settings.clusterConf.fencing = new.clusterConf.fencing
            fencer.reconfigure(&machine.fencing, settings)
            if let rules = standby?.reconfigure(settings) { updateStandby { $0.rules = rules } }
            machine.rules.token = settings.corosyncConf.timers.token
            machine.rules.consensus = settings.corosyncConf.timers.consensus
            if new.standby != settings.standby {
                logger.error("\(new.place.file): standby has changed; restart the bridge to apply the change")
            }
            // Until the restart, exactly the nodes that were bridged at startup stay bridged, whatever the files say.
            let inRing = new.furtherNodes.merging(new.nodes.map { ($0.id, $0.totemAddress) }) { _, address in address }
            settings.furtherNodes = inRing.filter { entry in !settings.nodes.contains { $0.id == entry.key } }
            sockets.secondAddresses?.add(new.secondAddresses)
            settings.secondAddresses = sockets.secondAddresses?.byNode ?? [:]
            sockets.setFurtherNodes(settings.furtherNodes)
            machine.engine.reconfigure(settings.totemSettings, at: now, into: &effects)
        } catch {
            logger.error("reload failed, keeping the current configuration: \(error)")
        }
    }
}
