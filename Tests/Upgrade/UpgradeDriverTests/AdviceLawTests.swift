import CmanTools
import EngineKit
import TestSupport
import Testing

@testable import ModelClusters
@testable import UpgradeDriver

/// From each state in which the driver stops, an administrator who knows only its text gets to the end.
@Suite struct AdviceLawTests {
    private enum Fault: CaseIterable {
        case oldNodeDies, serviceStops, cmanStops, pacemakerStops, hookBreaks, startFails, driverDies
    }

    /// Does what the text says, and nothing else. Each command must work on the node that the text names.
    private struct Reader {
        let cluster: TwoSidedCluster
        var log: [String] = []

        /// Returns whether the text has asked for anything besides the driver's next command.
        mutating func act(on text: String) -> Bool {
            let before = log.count
            var place: String?
            for line in text.split(separator: "\n") where line.hasPrefix("  ") || line.hasSuffix(":") {
                if line.hasPrefix("    "), let place { run(line.dropFirst(4), on: place) }
                if let match = line.firstMatch(of: /as root on (n\d):$/) { place = String(match.1) }
                guard let match = line.firstMatch(of: /^  (n\d(?:(?:, | and )n\d)*): .*?run `([^`]+)`/) else {
                    continue
                }
                // The driver's own commands are for the workstation.
                guard !match.2.hasPrefix("ringbridge ") else { continue }
                for node in match.1.matches(of: /n\d/) { run(match.2, on: String(node.0)) }
            }
            if let match = text.firstMatch(of: /Boot (n\d) without cman/) {
                let node = cluster[String(match.1)]
                (node.isOn, node.hasCman, node.active) = (true, false, [])
                log.append("boot \(node.name)")
            }
            if text.contains("serving has failed"), cluster.failingHooks.remove(.serving) != nil {
                log.append("repair the hook")
            }
            for group in cluster.failsToStart where text.contains("\(group)_start_0") {
                cluster.failsToStart.remove(group)
                log.append("repair \(group)")
            }
            return log.count > before
        }

        private mutating func run(_ command: Substring, on name: String) {
            let (node, words) = (cluster[name], command.split(separator: " ").map(String.init))
            log.append("\(name)# \(command)")
            #expect(node.isOn, "\(log)")
            switch (words[0], words[1]) {
            case ("clusvcadm", "-e"):
                #expect(node.hasCman && cluster.oldSide.isQuorate && cluster.mayRun(words[2].group, on: node), "\(log)")
                _ = cluster.oldSide.make(.enable(service: words[2], on: words.last), on: node)
            case ("/etc/init.d/cman", "start"), ("/etc/init.d/ccsd", "start"):
                #expect(!node.isNew, "\(log)")
                // A node that is alone starts whatever its own cluster.conf has.
                if cluster.oldSide.members.isEmpty {
                    cluster.oldSide.reboot([node])
                } else {
                    cluster.oldSide.join(node)
                }
            case ("systemctl", "start"): _ = cluster.exchange(.change(.start([.pacemaker])), with: [name])
            case ("crm_resource", _):
                #expect(node.units.contains(.pacemaker), "\(log)")
                _ = cluster.exchange(.change(.start([])), with: [name])
            default: Issue.record("\(command) is no command of the model: \(log)")
            }
        }
    }

    /// Its hook `serving` tests all services, whichever it is asked about.
    private func cluster(drawnBy random: inout RandomSource) -> TwoSidedCluster {
        let size = Int.random(in: 2...4, using: &random)
        let isBridged = size > 2 && Int.random(in: 0..<4, using: &random) == 0
        let cluster = TwoSidedCluster(isBridged ? .bridge : .cutover, size: size)
        let (first, last) = ("n\(Int.random(in: 1...(size + 1) / 2, using: &random))", "n\(size)")
        let domain = [cluster.plan.order, [first, last], [first]].randomElement(using: &random) ?? []
        cluster.editServices { if $0.group == "web", !isBridged { $0.nodes = domain } }
        cluster.rebootOldNodes()
        cluster.hooks.insert(.serving)
        cluster.serves = { [unowned cluster] _ in cluster.runsAll }
        // rgmanager recovers the services of a dead node once it has quorum, and restarts none by itself.
        cluster.onChange = { [unowned cluster] in
            guard cluster.oldSide.isQuorate else { return }
            for dead in cluster.nodes where !dead.isOn {
                for group in dead.active.intersection(cluster.oldSide.inEffect.services).sorted() {
                    guard let node = cluster.oldSide.members.first(where: { cluster.mayRun(group, on: $0) }) else {
                        continue
                    }
                    _ = cluster.oldSide.make(.relocate(service: group, to: node.name), on: node)
                }
            }
        }
        return cluster
    }

    private func inject(_ fault: Fault, into cluster: TwoSidedCluster, using random: inout RandomSource) {
        let group = TwoSidedCluster.services.randomElement(using: &random) ?? ""
        let visited = UpgradeProgress(cluster.journal).visit?.node
        let members = cluster.oldSide.members.filter { $0.name != visited }
        switch fault {
        case .oldNodeDies:
            members.randomElement(using: &random)?.isOn = false
            cluster.onChange()
        case .serviceStops: if cluster.active(onNew: false).contains(group) { cluster.oldSide.stop(group) }
        case .cmanStops: members.filter(\.active.isEmpty).randomElement(using: &random)?.hasCman = false
        case .pacemakerStops:
            guard let node = cluster.ring.filter({ $0.name != visited }).randomElement(using: &random) else { return }
            node.units.remove(.pacemaker)
            node.active = []
        case .hookBreaks: cluster.failingHooks = [.serving]
        case .startFails: if !cluster.started.contains(group) { cluster.failsToStart = [group] }
        case .driverDies: cluster.life = 0
        }
    }

    @Test(.slow) func followingTheAdviceMakesProgress() throws {
        for seed in (UInt64(0)..<330).sampled {
            var random = RandomSource(seed: seed)
            let cluster = cluster(drawnBy: &random)
            let fault = Fault.allCases.randomElement(using: &random) ?? .driverDies
            let moment = Int.random(in: 1...(40 * cluster.nodes.count), using: &random)
            let rollsBack = Bool.random(using: &random)
            cluster.onEntry = { [unowned cluster] _ in
                if cluster.journal.count == moment { inject(fault, into: cluster, using: &random) }
            }
            guard let trouble = try follow(cluster, rollsBack: rollsBack) else { continue }
            let step = cluster.journal.dropFirst(moment - 1).first?.step.rawValue ?? "no step"
            Issue.record("seed \(seed), \(cluster.plan.method), \(fault) at \(step): \(trouble)")
        }
    }

    /// Returns how it has gone wrong.
    private func follow(_ cluster: TwoSidedCluster, rollsBack: Bool) throws -> String? {
        var reader = Reader(cluster: cluster)
        var line = "apply plan"
        var texts: [String] = []
        while texts.count < 20 {
            reader.log.append(line)
            let done = cluster.journal.count { $0.state == .done && $0.step != .remember }
            var outcome: DriverOutcome?
            do { outcome = try cluster.type(line) } catch is TwoSidedCluster.Killed { cluster.life = .max }
            guard let outcome else { continue }
            if [.finished, .rolledBack].contains(outcome.outcome) {
                return cluster.runsAll ? nil : "a service is down after \(reader.log)"
            }
            texts.append(outcome.text)
            let hasActed = reader.act(on: outcome.exitStatus == 0 ? "" : outcome.text)
            var next = outcome.firstAdvice ?? line
            // A node's rollback is only the alternative to a repair.
            if hasActed, outcome.text.contains("\nOtherwise: ") { next = line }
            // Whatever a script passes for a lost node applies once.
            if outcome.firstAdvice == nil { next.replace(/\ --(confirm-fenced|fence) n\d/, with: "") }
            if outcome.outcome == .upgraded { next = "finish plan" }
            if rollsBack, outcome.reason == .pointOfNoReturn { next = "rollback plan" }
            let hasMoved = cluster.journal.count { $0.state == .done && $0.step != .remember } > done
            guard hasActed || hasMoved || next != line else { break }
            line = next
        }
        return "\(reader.log) end with \(texts.last ?? "")"
    }
}
