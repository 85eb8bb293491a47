import CmanTools
import Reporting
import UpgradeModel

/// A requirement of a gate while the cluster has two sides. Each case has what it is about.
enum CmanCheck: Sendable, Equatable {
    typealias Node = UpgradePlan.Node

    // The sides.
    case cmanAnswers, cmanHealthy, clusterHealthy, othersHealthy, clusterConf, servicesRun, ports, tags
    case healthyBesidesQuorumDevice
    case quorumLowered(to: Int)
    // A publication of cluster.conf.
    case published, proxiesAdmitted
    case fencingIdle([Node])
    case served([Node])
    case oneVersion([Node])
    // A node that changes sides, or is lost.
    case nodeAnswers(Node), consent(Node), application(Node), quorumMargin(Node), bridgeSpared(Node)
    case resourcesMoved(Node), stackStopped(Node), system(Node), prerequisites(Node), firewall(Node)
    case joinedRing(Node), joinedPacemaker(Node), joinedCman(Node), departed(Node), inactive(Node)
    // A handover, by its index.
    case validation(Int), takeover(Int), stoppedByRgmanager(Int), monitored(Int), serving(Int)
    case portsOnTrial(Int), portsAfterReturn(Int), mounted(Int), data(Int), convertedData(Int)
    case stoppedByPacemaker(Int), startedByRgmanager(Int)
    case fenceDevices, storageReleased, oldNodesPresent, quorumDiskVotes, quorumDeviceSetUp, quorumDeviceVotes
    case quorumServer
    /// The roles of DRBD below the clustered storage. Only the new side has to be waited for to be promoted.
    case promoted, demotedOnOldSide, demotedOnNewSide
    case disksHidden(Node)
    case devicesKnown([Int])
    case devicesReleased(Int, by: ClusterSide, DeviceChecks.Extent)
    case oneOwner
    /// Those of a handover, or else all.
    case replicasInSync(Int?)
    /// The services that have waited for a node.
    case resumed(Node)

    var name: Check {
        switch self {
        case .cmanAnswers: .cmanAnswers
        case .cmanHealthy: .cmanHealthy
        case .clusterHealthy, .healthyBesidesQuorumDevice: .clusterHealthy
        case .othersHealthy: .othersHealthy
        case .clusterConf: .clusterConf
        case .servicesRun: .servicesRun
        case .ports, .portsOnTrial, .portsAfterReturn: .ports
        case .tags: .tags
        case .inactive: .inactive
        case .mounted, .promoted: .mounted
        case .data: .data
        case .convertedData: .convertedData
        case .quorumLowered: .quorumLowered
        case .published: .published
        case .proxiesAdmitted: .proxiesAdmitted
        case .fencingIdle: .fencingIdle
        case .served: .served
        case .oneVersion: .oneVersion
        case .nodeAnswers: .nodeAnswers
        case .consent: .consent
        case .application: .application
        case .quorumMargin: .quorumMargin
        case .bridgeSpared: .bridgeSpared
        case .resourcesMoved: .resourcesMoved
        case .stackStopped: .stackStopped
        case .system: .system
        case .prerequisites: .prerequisites
        case .firewall: .firewall
        case .joinedRing: .joinedRing
        case .joinedPacemaker: .joinedPacemaker
        case .joinedCman: .joinedCman
        case .departed: .departed
        case .validation: .validation
        case .disksHidden: .disksHidden
        case .devicesKnown: .devicesKnown
        case .devicesReleased: .devicesReleased
        case .oneOwner: .oneOwner
        case .takeover: .takeover
        case .stoppedByRgmanager: .stoppedByRgmanager
        case .monitored: .monitored
        case .serving: .serving
        case .stoppedByPacemaker, .demotedOnNewSide: .stoppedByPacemaker
        case .startedByRgmanager: .startedByRgmanager
        case .fenceDevices: .fencing
        case .storageReleased, .demotedOnOldSide: .storageReleased
        case .oldNodesPresent: .oldNodesPresent
        case .quorumDiskVotes: .quorumDisk
        case .quorumDeviceSetUp: .certificates
        case .quorumServer: .quorumServer
        case .quorumDeviceVotes: .clusterHealthy
        case .replicasInSync: .replication
        case .resumed: .servicesRun
        }
    }
}

extension GateEvaluation {
    /// For how many seconds a service that has started may refuse its clients.
    private static let servingTime = 60.0

    func evaluate(_ check: CmanCheck) throws(Obstacle) -> [Obstacle] {
        guard let sides = snapshot.migration else { throw misplacedCheck }
        let state = sides.state
        // At the last gate of its visit, a node belongs to a side again.
        let returned = gate.name == .next ? [gate.node].compactMap(\.self) : []
        let old = state.oldNodes + (gate.isForRollback ? returned : [])
        let new = state.newNodes + (gate.isForRollback ? [] : returned)
        func handover(_ index: Int) -> HandoverChecks {
            HandoverChecks(of: index, on: sides, site: site, accepted: options.accepted)
        }
        let storage = StorageChecks(snapshot: sides, site: site)
        let devices = DeviceChecks(snapshot: sides, site: site)
        switch check {
        case .devicesKnown(let handovers): return devices.blindSpots(of: handovers)
        case .devicesReleased(let index, let side, let extent): return devices.remains(of: index, on: side, extent)
        case .oneOwner: return devices.intrusions(besides: gate.isForRollback && gate.name == .leave ? gate.node : nil)
        case .fenceDevices: return FenceChecks(of: state, site: site).obstacles
        case .storageReleased: return storage.locksOnOldNodes()
        case .promoted: return storage.secondaries(of: state.migration.dualPrimaries, on: state.newNodes)
        case .demotedOnOldSide: return storage.primaries(of: state.migration.dualPrimaries, on: state.oldNodes)
        case .demotedOnNewSide: return storage.primaries(of: state.migration.dualPrimaries, on: state.newNodes)
        case .disksHidden(let node): return storage.exposedDisks(on: node)
        case .quorumServer: return sides.silentQuorumServer(site: site)
        case .oldNodesPresent: return storage.fencedOldNodes()
        case .quorumDiskVotes: return sides.missingDiskVotes()
        case .quorumDeviceSetUp: return sides.missingDeviceSetup(site: site)
        case .quorumDeviceVotes: return sides.missingDeviceVotes()
        case .replicasInSync(let index):
            return storage.lag(
                of: index.map { state.storage(of: $0).replicas } ?? state.migration.replicas,
                on: old + new
            )
        case .resumed(let node):
            return sides.unresumedServices(
                on: node,
                gate.isForRollback ? .rollback : .upgrade,
                expendable: options.expendable
            )
        case .cmanAnswers: return sides.membership(of: old)
        case .cmanHealthy:
            // A gate asks its probes only after the other checks, and a double mount must be recorded while it lasts.
            let mayIntrude =
                !state.mayOldSideLock && old.contains { sides.survey.cman[$0.name]?.lockUsers.isEmpty == false }
            return sides.cmanHealth(of: old) + (mayIntrude ? devices.intrusions() : [])
        case .clusterHealthy:
            return sides.pacemakerHealth(of: new) + sides.doubleOwners() + sides.bridgeHealth(between: old, and: new)
        case .healthyBesidesQuorumDevice:
            return try evaluate(CmanCheck.clusterHealthy).filter { !$0.isOf(problem: .quorumDevice) }
        // A failure may be the reason for the rollback.
        case .othersHealthy: return sides.pacemakerHealth(of: new).filter { !$0.isOf(problem: .pacemakerFailure) }
        case .clusterConf: return sides.foreignEdits()
        case .servicesRun:
            let rescued = gate.name == .handover ? state.servicesAwaitingRescue.map(\.name) : []
            return sides.outages(expendable: options.expendable + rescued)
        case .ports: return snapshot.silentPorts
        case .tags: return HandoverChecks(snapshot: sides, site: site, services: state.oldServices).missingTags()
        case .inactive(let node):
            return try SystemChecks(snapshot: sides, site: site, accepted: options.accepted).harm(from: node)
        case .portsOnTrial(let index): return snapshot.silentPorts(onTrial: handover(index).has)
        case .portsAfterReturn(let index):
            return snapshot.survey.ports.filter(handover(index).has).compactMap(\.obstacle)
        case .mounted(let index): return try handover(index).unmounted()
        case .data(let index): return try handover(index).unusableData()
        case .convertedData(let index): return handover(index).writesToConvertedData(in: index)
        case .quorumLowered(let votes): return sides.excessQuorum(over: votes)
        case .published: return sides.unpublished()
        case .proxiesAdmitted: return sides.rejectedProxies()
        case .fencingIdle(let nodes): return sides.pendingFencing(on: nodes)
        case .served(let nodes): return sides.staleVersions(on: nodes, asksCman: false)
        case .oneVersion(let nodes): return sides.staleVersions(on: nodes)
        case .nodeAnswers(let node):
            return state.journal.fencedNodes.contains(node.name) ? [] : sides.obstacles(on: [node])
        case .consent(let node):
            guard !options.passesPointOfNoReturn, !state.isPastPointOfNoReturn else { return [] }
            let text = "is the last node with cman: pass --past-point-of-no-return"
            return [Obstacle(.pointOfNoReturn, node: node.name, text).final]
        case .application(let node): return ask(.healthy, about: [node])
        case .quorumMargin(let node): return sides.margin(without: node)
        case .bridgeSpared(let node): return sides.bridgeDependence(on: node)
        case .resourcesMoved(let node): return sides.remainingServices(on: node)
        case .stackStopped(let node): return sides.presence(of: node)
        case .system(let node): return sides.wrongSystem(on: node)
        case .prerequisites(let node): return sides.missingPackages(on: node)
        case .firewall(let node):
            return firewalls(passing: state.ports(neededBy: node), usesDLM: state.migration.lockHandover != nil)
        case .joinedRing(let node): return sides.ringMembership(of: node)
        case .joinedPacemaker(let node): return sides.pacemakerMembership(of: node)
        case .joinedCman(let node): return sides.cmanMembership(of: node)
        case .departed(let node): return sides.remains(of: node)
        case .validation(let index): return handover(index).disagreements() + handover(index).invalidOnNewNodes()
        case .takeover(let index): return try handover(index).unplaced()
        case .stoppedByRgmanager(let index): return handover(index).activeOnOldNodes()
        case .monitored(let index): return try handover(index).unmonitored()
        case .serving(let index):
            return ask(.serving, about: handover(index).owners).map { $0.lasting(Self.servingTime) }
        case .stoppedByPacemaker(let index): return handover(index).activeOnNewNodes()
        case .startedByRgmanager(let index): return handover(index).notStartedByRgmanager()
        }
    }
}
