import BridgeConfiguration
import BridgeDecisions
import BridgeStandby
import Bridging
import ClusterTransport
import Configuration
import EngineKit
import LinuxRuntime
import Logging
import Sides
import StatusAPI

/// The files of a bridge that has a standby.
struct PairStorage: BridgeStorage {
    let settings: BridgeSettings
    let state: StateFile
    let standby: Standby

    var engineConfiguration: BridgeEngineConfiguration { settings.engineConfiguration(state: state) }
    var ringSequences: [UInt32: UInt64] { state.all(.ringSequence) }

    func store(_ tenure: Tenure) -> Bool { standby.store(tenure) }
}

/// Carries out what `BridgeMachine` decides about the turns of two bridges.
extension BridgeProcess {
    private var storage: PairStorage? { standby.map { PairStorage(settings: settings, state: state, standby: $0) } }

    mutating func updateStandby(_ change: (inout StandbyMachine) -> Void) {
        guard let storage else { return }
        if machine.updateStandby(on: storage, change) { storage.standby.nextDeadline = .zero }
    }

    mutating func advanceStandby(to now: Instant) {
        guard let standby, standby.nextDeadline <= now, let storage else { return }
        for node in standby.surveyRing(isActive: machine.isActive, at: now) {
            machine.overhear(node, on: .totem, at: now)
        }
        if let succeeded = standby.takeFenceResult() {
            updateStandby { $0.finishFencing(succeeded: succeeded, at: now) }
        }
        let echoes = standby.echoProbes?.answers() ?? []
        let targets = machine.checkSending(echoes: echoes, at: now) { standby.firewall?.isRefused() == true }
        standby.echoProbes?.ask(targets)
        let orders = machine.advancePair(to: now, holdsAddresses: addresses.isReleasing, on: storage, into: &effects)
        standby.nextDeadline = now + StandbyMachine.period
        switch orders.refusal {
        case .busy: logger.error("did not hand over: \(BridgeLogText.busy)")
        case .standbyNotReady: logger.error("did not hand over: the standby is no longer ready")
        case .unsettled: logger.error("did not hand over: a membership change or a fence is in progress")
        case nil: break
        }
        if let side = orders.lostSide {
            let port = side == .legacy ? settings.clusterConf.port : settings.corosyncConf.port
            let text = BridgeLogText.describeLoss(of: side, port: port)
            logger.warning("\(text)")
            events.add(.alarm, side: side.name, text, at: WallClock.now())
        }
        if let method = orders.fenceMethod, let silence = machine.standby?.silence(at: now) {
            standby.fence(with: method, silentFor: silence)
        }
        followRole(on: storage, at: MonotonicClock.now())
        guard let pair = machine.standby else { return }
        // The other bridge must not hear of its turn while a hook still holds the addresses.
        if machine.isActive || !addresses.isReleasing { standby.sendHeartbeat(of: pair) }
        if let news = standby.news(of: pair, at: now) { announce(news) }
    }

    mutating func briefStandby(isHealthy: Bool) {
        if let storage { machine.brief(from: storage, isHealthy: isHealthy) }
    }

    private mutating func followRole(on storage: PairStorage, at now: Instant) {
        let change = machine.followRole(at: now, on: storage, seed: UInt64.random(in: 0 ... .max), into: &effects)
        if change != nil { forgetEngine() }
        switch change {
        case .handedOver:
            for side in SideID.allCases {
                for node in settings.nodes {
                    sockets.close(node.id, on: side)
                    releaseAddresses(of: node.id, on: side, at: now)
                }
            }
            announce("this bridge has handed its proxies over")
        case .tookOver:
            let term = machine.standby?.tenure.term ?? 0
            hasTakenOver = term > 0
            announce("this bridge is now active, in term \(term)")
        case nil: break
        }
        settle(at: now)
        if change == .tookOver { briefStandby(isHealthy: false) }
    }

    private mutating func announce(_ text: String) {
        logger.notice("\(text)")
        events.add(.proxy, text, at: WallClock.now())
        snapshots.hasChanges = true
    }
}
