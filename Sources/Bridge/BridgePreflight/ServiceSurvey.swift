import BridgeConfiguration
import BridgeStatusAPI
import Configuration
import DaemonQueries
import EngineKit
import LinuxRuntime
import PacemakerConfiguration
import Reporting

/// Adds the service checks to the status of a running bridge.
extension StatusDocument {
    /// Keeps `ringbridge status` within its 3 s.
    private static let queryTimeout = Interval.seconds(2)

    /// Checks the CIB in `file`, or else that of this host's Pacemaker. Throws only if `file` cannot be used.
    package mutating func checkServices(cibFile file: String?) throws(ConfigurationError) {
        let given = try file.map(BridgedCIB.init(contentsOf:))
        guard !isOfStandby else {
            services = .notChecked("this is the standby bridge")
            return
        }
        do {
            // The file is read again, because it changes with every service that is handed over.
            let configured = try ClusterConf(contentsOf: clusterConf).services
            noteRemaining(configured)
            check(try given ?? Self.liveCIB(), against: configured)
        } catch let error as ClusterTool.Failure {
            services = .notChecked("no Pacemaker answers on this host (\(error)); pass its CIB with --cib")
            insistOnCheck()
        } catch {
            services = .notChecked("\(error)")
            insistOnCheck()
        }
    }

    /// A Pacemaker whose CIB is unknown may run a service that rgmanager has too.
    private mutating func insistOnCheck() {
        guard let reason = services?.reason, !HostProcesses.named(["pacemakerd"]).isEmpty else { return }
        let problem = "Pacemaker runs, but its services are not checked: \(reason)"
        if problems.isEmpty, isDriven != true {
            nextStep = "fix this first: \(problem)"
            pacemakerStep = nil
        }
        problems.append(problem)
    }

    private static func liveCIB() throws -> BridgedCIB {
        let text = try ClusterTool.output(of: "cibadmin", ["--query"], timeout: queryTimeout)
        return try BridgedCIB(text: text, source: "the live CIB")
    }

    /// The last legacy node takes rgmanager's services down with it.
    private mutating func noteRemaining(_ configured: ClusterConfServices) {
        guard problems.isEmpty, legacy.natives.count == 1, pacemakerStep != nil, !configured.all.isEmpty else { return }
        nextStep = "hand \(Phrase.shortList(configured.all.map(\.name))) over to Pacemaker; then \(nextStep)"
    }

    /// Nothing fences the only upgraded node if it runs the bridge itself. The driver has its own gate for that, and
    /// the last legacy node has to give up its services in any case.
    private func earlyHandovers(in cib: BridgedCIB) -> [Finding] {
        guard isDriven != true, legacy.natives.count > 1, totem.natives.count == 1, let node = totem.natives.first,
            node.id == hostNode
        else { return [] }
        let enabled = Set(cib.primitives.filter { !$0.isAlwaysStopped }.compactMap { cib.lineage(of: $0).last?.id })
        guard !enabled.isEmpty else { return [] }
        let summary =
            "Pacemaker may run \(Phrase.shortList(enabled.sorted())) on \(node.name), "
            + "which nothing can fence while it has the bridge and is the only upgraded node"
        let remedy = "upgrade a second node and start the standby bridge there; hand nothing over until then"
        return [.fail(nil, summary, remedy: remedy)]
    }

    private mutating func check(_ cib: BridgedCIB, against configured: ClusterConfServices) {
        guard cib.isOfCluster(with: nodes.flatMap { [$0.name, $0.ringName] }) else {
            services = .notChecked("\(cib.source) has none of this cluster's nodes")
            return
        }
        func members(of side: Side) -> [PacemakerExclusion] {
            nodes.filter { node in side.natives.contains { $0.id == node.id } }
                .map { PacemakerExclusion(id: $0.id, name: $0.ringName) }
        }
        guard !totem.natives.isEmpty else {
            services = .notChecked("the bridge sees no upgraded node; use `ringbridge check` with --cib")
            return
        }
        let checks = ServiceChecks(cib, services: configured, legacy: members(of: legacy), upgraded: members(of: totem))
        let found = (checks.findings + earlyHandovers(in: cib)).filter { $0.severity == .critical }.map(\.sentence)
        services = .checked(cib.source, problems: found)
        if problems.isEmpty, isDriven != true, let first = found.first {
            nextStep = "fix this first: \(first)"
            pacemakerStep = nil
        }
        problems += found
    }
}
