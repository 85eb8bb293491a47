import Applications
import UpgradeModel

/// Evaluates the checks of one gate on one snapshot.
final class GateEvaluation {
    let gate: GateDefinition
    let snapshot: ClusterSnapshot
    let site: any UpgradeSite
    let options: Driver.Options
    /// One request answers all Pacemaker checks of a gate.
    var examinations: [NodeAnswer<[Check: Verdict]>]?
    var services: [ReplicatedService]?
    var hostSetup: HostSetup?
    /// By resource.
    var commits: [String: CommitTimes] = [:]

    init(_ gate: GateDefinition, on snapshot: ClusterSnapshot, site: any UpgradeSite, options: Driver.Options) {
        self.gate = gate
        self.snapshot = snapshot
        self.site = site
        self.options = options
    }

    /// Why not all of `checks` have passed. A missing answer is an obstacle like any other.
    func obstacles(to checks: [Check]) -> [Obstacle] {
        var all: [Obstacle] = []
        for test in gate.tests where checks.contains(test.name) && (all.isEmpty || test.name.phase == .always) {
            var found: [Obstacle]
            do {
                switch test {
                case .pacemaker(let check): found = try evaluate(check)
                case .cman(let check): found = try evaluate(check)
                }
            } catch { found = [error] }
            for index in found.indices { found[index].check = test.name }
            all += found.map(snapshot.explaining)
        }
        return all.distinct
    }

    private func evaluate(_ check: Check) throws(Obstacle) -> [Obstacle] {
        switch check {
        case .clusterHealthy: gate.node.map(snapshot.healthBeforeLeaving) ?? snapshot.health()
        case .clusterRecovered:
            // Only its own visit can bring back a node that has been locked out meanwhile.
            snapshot.health(excusing: snapshot.lockedOut.first, toleratingFailures: gate.isForRollback)
        case .othersHealthy: snapshot.others(sparing: try node, toleratingFailures: toleratesFailures)
        case .nodeAnswers: snapshot.unavailability(of: [try node])
        case .othersAnswer: snapshot.unavailability(of: snapshot.plan.peers(of: gate.node))
        case .filesUnchanged: snapshot.changedFiles(besides: gate.isForRollback || isLockedOut ? gate.node : nil)
        case .consent:
            options.passesPointOfNoReturn
                ? [] : snapshot.lockout(of: try node, remedy: "pass --past-point-of-no-return")
        case .canRejoin: snapshot.lockout(of: try node, remedy: "upgrade its system first")
        case .quorumMargin: snapshot.margin(without: try node)
        case .resourcesMoved:
            snapshot.moves(from: try node, expendable: options.expendable, toleratingFailures: toleratesFailures)
        case .servicesSurvive: snapshot.failedServices(besides: try node)
        case .lockspacesReleased: snapshot.lockspaces(on: try node)
        case .disconnected: snapshot.isOut(try node) ? [] : [Obstacle(.notMoved, node: gate.node?.name, "is connected")]
        case .stackStopped: snapshot.absence(of: try node)
        case .system: snapshot.wrongSystem(on: try node)
        case .prerequisites: try snapshot.missingPrerequisites(on: node, for: visit.purpose)
        case .joinedRing: try snapshot.ringMembership(of: node, for: visit.purpose)
        case .joinedPacemaker: snapshot.pacemakerMembership(of: try node)
        case .relaysBypassed: snapshot.relaysInUse()
        case .relaysReopened: snapshot.bypassedRelays(besides: try node)
        case .remainingLinks: snapshot.disconnectedLinks(try stage.links.filter(snapshot.verifiedStage.links.contains))
        case .links: snapshot.disconnectedLinks(try stage.links)
        case .dcKnown: snapshot.unknownDC(besides: try node)
        case .storage: storage()
        // A node that is locked out runs nothing, and the application cannot recover until it is upgraded.
        case .takeover: isLockedOut ? [] : try takeover(from: node)
        case .application: isLockedOut ? [] : try application(on: node)
        case .replication: hasNothingToHandOver ? [] : try replication()
        case .replicas: hasNothingToHandOver ? [] : try replicas()
        case .primaryRuns: snapshot.missingPrimaries(for: try node, clock: site.clock)
        case .replicaCanStart: try manualSteps()
        case .switchedOver: gate.node.map(snapshot.pendingSwitchovers) ?? snapshot.strays(primaries: true)
        case .servicesHome: snapshot.strays(primaries: false)
        case .firewall: try firewall(of: node)
        case .packages: try packages(of: node)
        case .certificates: try certificates(of: node)
        case .applicationInStandby: try applicationInStandby()
        case .serving: try askInStandby(.serving).map(snapshot.blamingUpdate)
        case .alone: snapshot.signsOfPeer(of: try node)
        case .probes: try changedProbes(of: node)
        case .capabilities: try lostCapabilities(of: node)
        case .fencing, .published, .validation, .monitored, .cmanAnswers, .cmanHealthy, .clusterConf, .joinedCman,
            .bridgeSpared, .stoppedByRgmanager, .startedByRgmanager, .stoppedByPacemaker, .served, .departed,
            .storageReleased, .disksHidden, .devicesKnown, .devicesReleased, .oneOwner, .fsck, .oldNodesPresent,
            .quorumDisk, .quorumServer,
            .oneVersion, .fencingIdle, .quorumLowered, .proxiesAdmitted, .inactive, .data, .tags, .mounted,
            .convertedData, .lostNode, .bundlePromotion:
            [misplacedCheck]
        case .ports: followsMove ? snapshot.silentPortsAfterMove : snapshot.silentPorts
        case .follow: snapshot.endangeredCopies()
        case .hostSettings: try hostSettings(of: node)
        case .caughtUp: snapshot.unverifiableCopies()
        case .servicesRun: snapshot.unrecoveredServices(expendable: options.expendable)
        case .scheduler, .agents, .resources, .schema, .pacemakerVersion: try preflight(check, for: node)
        case .standbyEnded: try leftoverStandby(of: node)
        case .wire: wire(in: try stage)
        }
    }

    private var isLockedOut: Bool { gate.node.map(snapshot.isLockedOut) == true }

    /// Whether the gate follows a start of services that the driver has caused.
    private var followsMove: Bool {
        guard gate.name != .recover, gate.name != .trial else { return true }
        return gate.node != nil && !gate.isForRollback && (gate.name == .next || snapshot.progress.nodeInStandby != nil)
    }

    /// Its stop can do no harm, and may be what lets it return.
    private var hasNothingToHandOver: Bool {
        ![.next, .retreat].contains(gate.name) && (isLockedOut || gate.node.map(snapshot.hasLeft) == true)
    }

    /// Failed resources may be the reason for a rollback, or the work of a stack that started at boot.
    private var toleratesFailures: Bool { gate.isForRollback || snapshot.progress.visit?.hasDone(.stop) == true }

    var node: UpgradePlan.Node { get throws(Obstacle) { try visit.node } }

    private var visit: (node: UpgradePlan.Node, purpose: VisitPurpose) {
        get throws(Obstacle) {
            guard case .node(let node, let purpose) = gate.subject else { throw misplacedCheck }
            return (node, purpose)
        }
    }

    private var stage: UpgradePlan.Stage {
        get throws(Obstacle) {
            guard case .stage(let index) = gate.subject else { throw misplacedCheck }
            return snapshot.plan.stages[index]
        }
    }

    var misplacedCheck: Obstacle {
        Obstacle(.stepFailed, "a check does not apply to the gate `\(gate.name.rawValue)`: report this bug").final
    }
}
