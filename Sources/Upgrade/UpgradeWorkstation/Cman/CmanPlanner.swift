import CmanConversion
import CmanTools
import Configuration
import Glibc
import PreflightKit
import Reporting
import UpgradeDriver
import WireFormat

/// The options of `plan` for a cman cluster.
package struct CmanRequest: Sendable, Equatable {
    /// The directory with an edited result of `ringbridge convert`.
    package var converted: String?
    /// By node; each may have a prefix length.
    package var newAddresses: [String: String] = [:]
    package var spareAddresses: [String] = []
    package var bridgeHost: String?
    package var conversion = ConversionRequest()

    var namesBridge: Bool { !newAddresses.isEmpty || !spareAddresses.isEmpty || bridgeHost != nil }

    /// Whether the options or the converted files are those for a bridge.
    var asksForBridge: Bool {
        namesBridge || converted.map { access("\($0)/\(ClusterConversion.File.bridge.rawValue)", F_OK) == 0 } == true
    }
}

extension Planner {
    func planCman() throws -> Result {
        var outlook: [String] = []
        var finePrint: [String] = []
        var schedule = ""
        plan.method = request.method ?? .cutover
        do {
            let planner = try CmanPlanner(self)
            try planner.run()
            if !hasFailed {
                outlook = planner.outlook
                finePrint = planner.limitsOfStarts
                schedule = planner.scheduleText
            }
        } catch let error as ConfigurationError {
            findings += error.all.map { $0.finding.about("files") }
        }
        let steps = hasFailed ? [] : try listSteps()
        var details = PlanReport(of: plan, findings: findings, steps: steps, at: site.now)
        details.outlook = outlook
        try directory.save(details)
        if !hasFailed { try directory.save(plan) }
        return Result(
            plan: plan,
            report: UpgradeReport(of: findings),
            schedule: schedule,
            details: details,
            finePrint: Set(finePrint)
        )
    }
}

/// Plans the methods `bridge` and `cutover`, with nothing but the old nodes' stock tools.
final class CmanPlanner {
    /// How often rgmanager is asked again for its services, a second apart.
    private static let listAttempts = 3

    let planner: Planner
    /// The node that --ssh names.
    private(set) var first: CmanHost
    let document: ClusterConfDocument
    let conf: ClusterConf
    var cman: CmanPlan
    /// For how many seconds the ring keeps the votes of a bridge that has died; nil without a bridge.
    var quorumOverlap: Int?
    private(set) var hosts: [String: CmanHost] = [:]
    var surveys: [String: StorageSurvey] = [:]
    var hostStorage = HostStorage()
    var lockTables: [LockTable] = []
    var mysqlServers: [String: [String: String]] = [:]
    /// Empty unless the cluster runs kernel cman.
    var timers = CmanTimerSettings()

    var request: Planner.Request { planner.request }
    var plan: UpgradePlan { planner.plan }
    var schedule: HandoverSchedule {
        HandoverSchedule(
            document.services,
            order: plan.order,
            isBridged: plan.method == .bridge,
            sharesLocks: hostStorage.isInUse
        )
    }

    init(_ planner: Planner) throws {
        self.planner = planner
        let ssh = planner.request.ssh
        do throws(DriverFinding) { first = try planner.site.shellAgent(on: ssh).inspect() } catch {
            throw PlanningFailure(DriverFinding(.unreachable, node: ssh, error.text))
        }
        guard first.report.membership != nil else {
            throw PlanningFailure(DriverFinding(.cman, node: ssh, "cman does not run there: name a member with --ssh"))
        }
        document = try ClusterConfDocument(bytes: first.clusterConf, file: NodePaths.clusterConf)
        conf = try ClusterConf(text: document.text, file: NodePaths.clusterConf, isOnTotem: true)
        let file = try planner.directory.store(
            first.clusterConf,
            as: "original-cluster.conf",
            for: NodePaths.clusterConf,
            isSecret: true
        )
        cman = CmanPlan(first.generation, clusterConf: file, version: Int(conf.version))
    }

    /// Each part relies on those before it.
    func run() throws {
        let parts: [() throws -> Void] = [
            refusePacemaker, chooseMethod, awaitServices, arrange, inspectNodes, readTimers, inspectStorage,
            checkDowntime, measureMySQL, convert, measureServices, checkTarget, checkCluster, recordSystems,
            askQuestions,
        ]
        for part in parts where !planner.hasFailed { try part() }
    }

    /// The node on which `service` runs now.
    func owner(of service: String) -> String? {
        first.report.services?[service].flatMap { $0.state == .started ? $0.owner : nil }
    }

    /// A service that a busy rgmanager has left out would count as stopped, and get no baseline.
    private func awaitServices() {
        var unsettled: [String] {
            document.serviceNames.filter { (first.report.services?[$0]?.state ?? .changing) == .changing }
        }
        for _ in 0..<Self.listAttempts where !unsettled.isEmpty {
            planner.site.sleep(1)
            first = (try? planner.site.shellAgent(on: request.ssh).inspect()) ?? first
        }
        guard !unsettled.isEmpty else { return }
        let cause = first.report.clustatFailure.map { " (\($0))" } ?? ""
        let summary = "`clustat -x` on \(request.ssh) shows no settled state of \(Phrase.shortList(unsettled))\(cause)"
        planner.fail("services", summary, remedy: "check that rgmanager runs and has quorum, and plan again")
    }

    private func refusePacemaker() {
        guard conf.isFencedByPacemaker else { return }
        let summary = "the cluster runs Pacemaker on cman (fence_pcmk), and `upgrade` moves only rgmanager's services"
        let remedy =
            "move it by hand, with `ringbridge convert cluster.conf --cib cib.xml`; "
            + "see \(Documentation.path("docs/upgrade/convert-cluster-conf.md"))"
        planner.fail("method", summary, remedy: remedy)
    }

    private var canBridge: Bool { first.generation == .kernel && conf.nodes.count > 2 }

    private func chooseMethod() {
        planner.plan.method = request.method ?? (canBridge && request.cman.asksForBridge ? .bridge : .cutover)
        planner.plan.cluster = conf.name
        planner.plan.hasPacemaker = true
        planner.plan.system = request.system
        planner.plan.expendable = request.expendable
        let keepsSystem = request.system == nil || plan.isPatchRun || request.changesConfiguration
        if !plan.method.leavesCman || keepsSystem || request.failsBack {
            let remedy = "omit --method, --patch, --keep-system, --failback and the reload options"
            planner.fail("method", "the cluster runs cman, so each node needs a new system", remedy: remedy)
        } else if plan.method == .bridge, !canBridge {
            planner.fail("method", "the bridge needs kernel cman and three nodes", remedy: "pass --method cutover")
        } else if plan.method == .cutover, request.cman.namesBridge {
            let remedy = "omit --new-address, --spare-address and --bridge-host"
            planner.fail("method", "the method cutover has no bridge, and keeps the addresses", remedy: remedy)
        }
        guard conf.nodes.count == 1 else { return }
        let summary = "the cluster has one node, so its services are down during the upgrade, which has no rollback"
        planner.findings.append(.warn(summary, remedy: "schedule downtime, and back the node up", about: "nodes"))
    }

    /// The nodes with the most services come last, so that few services move twice.
    private func arrange() {
        let names = conf.nodes.map(\.name)
        let members = first.report.membership?.members ?? [:]
        for name in names where members[name] == nil {
            planner.fail("nodes", "\(name) is not a member", remedy: "start it, or remove it from cluster.conf")
        }
        let mentioned = Set(request.destinations.keys).union(request.cman.newAddresses.keys)
        for name in mentioned.subtracting(names).sorted() {
            planner.fail(
                "nodes",
                "the cluster has no node called \(name)",
                remedy: "use one of \(Phrase.commaList(names))"
            )
        }
        guard request.order.isEmpty || request.order.sorted() == names.sorted() else {
            return planner.fail(
                "order",
                "--order does not match the nodes",
                remedy: "list each of \(Phrase.commaList(names)) once"
            )
        }
        let loads = Dictionary(grouping: document.serviceNames.compactMap(owner)) { $0 }.mapValues(\.count)
        func rank(_ name: String) -> (Int, Int) { (loads[name] ?? 0, -Int(members[name] ?? 0)) }
        planner.plan.nodes = (request.order.isEmpty ? names.sorted { rank($0) < rank($1) } : request.order).map {
            name in
            var node = UpgradePlan.Node(name: name, destination: planner.destination(name))
            node.id = members[name] ?? 0
            return node
        }
        planner.site.learn(plan)
    }

    private func inspectNodes() {
        for (index, node) in plan.nodes.enumerated() {
            planner.progress("asking \(node.name)")
            do {
                let agent = planner.site.shellAgent(on: node.name)
                let host = try agent.inspect()
                hosts[node.name] = host
                planner.plan.nodes[index].host = host.report.host
                if plan.method == .cutover, let address = host.clusterAddress {
                    planner.plan.nodes[index].addresses = [address.host]
                }
                var own = CmanPlan.Node()
                own.votes = Int(conf.nodes.first { $0.name == node.name }?.votes ?? 1)
                own.addresses = host.addresses.map(\.host)
                own.scripts = host.scripts
                own.enabledAtBoot = host.enabledAtBoot
                cman.nodes[node.name] = own
                check(host, as: node)
                try checkActivation(on: host, named: node.name, agent.shell)
                if host.generation == .openais, plan.nodes.count > 1 { try checkRejoining(of: node.name, agent.shell) }
            } catch {
                let remedy = error.isOf(.unreachable) ? "or pass --ssh-node \(node.name)=DESTINATION" : nil
                planner.findings.append(
                    Finding(.critical, about: "nodes", "\(node.name): \(error.text)", remedy: remedy)
                )
            }
        }
    }

    private func check(_ host: CmanHost, as node: UpgradePlan.Node) {
        let name = node.name
        let otherWay = "pass --ssh-node \(name)=DESTINATION"
        guard host.status.nodeName == name else {
            let found = host.status.nodeName ?? "a host without cman"
            return planner.fail("nodes", "`ssh \(node.destination)` reaches \(found), not \(name)", remedy: otherWay)
        }
        if host.report.bootID == ThisHost.bootID, host.report.host == ThisHost.name {
            planner.fail("nodes", "this host is \(name)", remedy: "run `ringbridge upgrade` outside the cluster")
        }
        let isSame = (try? ClusterConfDocument(bytes: host.clusterConf, file: ""))?.hasSameContent(as: document) == true
        if !isSame || host.report.membership?.version != document.version {
            let summary = "cluster.conf on \(name) differs from that of \(request.ssh), or is not the active version"
            planner.fail("files", summary, remedy: "publish one version to all nodes")
        }
        var needed: [InitScript] = host.generation == .kernel ? [.ccsd, .cman] : [.cman]
        if !document.serviceNames.isEmpty { needed.append(.rgmanager) }
        for script in needed where !host.scripts.contains(script) {
            planner.fail("nodes", "\(name) has no \(script.path)", remedy: "reinstall its package")
        }
        let floating = document.services.flatMap(\.resources).compactMap(\.address).map {
            IPAddress($0)?.description ?? $0
        }
        let moving = floating + (plan.method == .bridge ? host.status.addresses.prefix(1) : [])
        if let address = host.connectionAddresses.first(where: moving.contains) {
            let summary = "ssh to \(name) depends on its address \(address), which the upgrade takes away"
            planner.fail("ssh", summary, remedy: "\(otherWay) with an address in another network")
        } else if host.connectionAddresses.isEmpty, plan.method == .bridge {
            let summary = "it is unknown which address of \(name) ssh uses, so the swap of addresses could cut it"
            planner.fail("ssh", summary, remedy: "log in as root, so that SSH_CONNECTION is set")
        }
    }

    /// The first step of `apply`, and every rollback, needs a new version of cluster.conf.
    private func checkActivation(on host: CmanHost, named name: String, _ shell: NodeShell) throws(DriverFinding) {
        guard host.generation.hasCCSD else {
            let answer = try shell.ask([CmanHost.validation])[0]
            guard answer.verdict != .yes else { return }
            let summary = "cman on \(name) would refuse to reload cluster.conf (\(answer.body.lastLines))"
            return planner.fail(
                "files",
                summary,
                remedy: "fix what `ccs_config_validate` reports, and publish that version"
            )
        }
        switch host.report.ccsd {
        case .serves(let version) where version != document.version:
            let summary = "ccsd on \(name) serves version \(version) of cluster.conf, which is not that on its disk"
            planner.fail("files", summary, remedy: "publish one version with `ccs_tool update`")
        case .serves: break
        case .silent, .notAsked:
            planner.fail("nodes", "ccsd on \(name) does not answer `ccs_test connect`", remedy: "start it")
        }
    }

    private func checkRejoining(of name: String, _ shell: NodeShell) throws(DriverFinding) {
        let (query, risk, remedy) = CmanHost.earlyFencing
        guard try shell.read("its init script", [query], { try $0[0].holds() }) else { return }
        planner.fail("nodes", "on \(name), \(risk)", remedy: remedy)
    }

    private func checkDowntime() {
        planner.findings += schedule.downtime(as: .critical)
    }

    private func checkCluster() throws {
        planner.plan.cman = cman
        try planner.planHooks()
        guard !planner.hasFailed else { return }
        // The need for a hook, such as convert-data, often shows only when the first node is upgraded.
        if plan.hooks == nil { planner.plan.hooks = planner.directory.ownHooksPath }
        if !planner.site.hooks.contains(.serving), !cman.services.isEmpty {
            let remedy =
                "to let the driver send one before and after each handover, add a hook serving to \(plan.hooks ?? "")"
            planner.note("hooks", "not checked: any request of a client", remedy: remedy)
        }
        if !planner.site.hooks.contains(.restoreSystem) {
            let remedy = "back each old system up after its cman has stopped"
            planner.note(
                "hooks",
                "without a restore-system hook, `rollback` waits for you at each node",
                remedy: remedy
            )
        }
        try planner.consultHooks()
        let found = planner.driver.cmanFindings()
        let unwaived = found.filter { !request.accepted.covers($0) }
        for waiver in request.accepted.all
        where waiver.check == .stopKnown && waiver.finding != nil && !found.contains(where: Waivers([waiver]).covers) {
            let remedy = "check its spelling, unless it is for a later gate"
            planner.findings.append(.warn("\(waiver.option) matches no finding", remedy: remedy, about: "cluster"))
        }
        planner.findings += unwaived.sentences.map { Finding(.critical, about: "cluster", $0) }
        if let slowest = planner.site.slowestQuery(since: 0), slowest.seconds > plan.answerLifetime {
            let summary =
                "\(slowest.text) on \(slowest.node) took \(elapsedTime(slowest.seconds)), too long for any gate"
            planner.findings.append(.warn(summary, remedy: "check its load, or raise --query-timeout", about: "nodes"))
        }
        guard unwaived.isEmpty else { return }
        planner.findings += planner.driver.deviceFindings().sentences.map { Finding(.critical, about: "storage", $0) }
        let summary = "all \(plan.nodes.count) nodes have quorum, and each resource is active only where clustat has it"
        planner.findings.append(.ok(summary, about: "cluster"))
    }
}
