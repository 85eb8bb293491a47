import CmanTools
import Reporting
import UpgradeModel

/// What the kernel of one node has shown of a service before a stop.
struct ProcessNote: Codable, Sendable {
    var service: String
    var node: String
    var list: ProcessList
}

/// The notes of the journal that belong to a move which is still under way.
struct ProcessNotes: Sendable {
    /// A later process could get the id of a session that has ended long ago, so no note outlasts these steps.
    /// A cancelled rollback is not among them, because it may follow a stop whose processes have not ended.
    private static let endings: Set<UpgradeStep> = [.monitorService, .verifyService, .clearMoves, .upgradeSystem, .end]

    /// By service and node. A repeated note includes what is left of the earlier one.
    private var lists: [String: [String: ProcessList]] = [:]

    mutating func add(_ entry: JournalEntry) {
        if entry.state == .done, Self.endings.contains(entry.step) { lists = [:] }
        for note in entry.processes ?? [] { lists[note.service, default: [:]][note.node] = note.list }
    }

    func lists(of service: String) -> [ProcessList] { (lists[service] ?? [:]).sorted { $0.key < $1.key }.map(\.value) }
}

/// Asks the kernels of one side about the processes of services, because a script can be wrong about its daemon.
struct ServiceProcesses {
    /// The label of `probe` among those of a service's resources.
    static let label = "its processes"
    /// How many processes a command in a message names.
    private static let mostIDs = 16

    let snapshot: CmanSnapshot
    let site: any UpgradeSite
    let side: ClusterSide

    // MARK: Before a stop

    /// The processes of `service` on each of its nodes that may have any. The services `stopping` end with it.
    func list(of service: CmanPlan.Service, stopping: Set<String>) -> [NodeAnswer<ProcessList>] {
        guard let clues = clues(of: service) else { return [] }
        let owners = snapshot.owners
        let used = Set(
            (snapshot.cluster.instances ?? []).filter { service.resources.contains($0.resource) }.map(\.node)
        )
        let nodes = side == .old ? [snapshot.oldOwner(of: service.name)].compactMap(\.self) : newNodes(for: service)
        return nodes.flatMap { node -> [NodeAnswer<ProcessList>] in
            // A dead node must not keep a service from returning. Any gate that needs its answer will miss it.
            guard side == .old || used.contains(node) || snapshot.survey.failures[node] == nil else { return [] }
            let staying = snapshot.state.cman.services.filter { owners[$0.name] == node && !stopping.contains($0.name) }
            // Pacemaker may have given a failed start up. Beside other services, its port may then be theirs.
            guard side == .old || used.contains(node) || staying.isEmpty,
                !staying.contains(where: service.sharesProgram)
            else { return [] }
            let query = ProcessQuery(clues, beside: staying.compactMap { self.clues(of: $0) })
            return site.ask(.readProcesses(query), on: [node], for: \.asProcesses)
        }
    }

    // MARK: After a stop

    /// Whether a node has a process of `service`. It goes with the probes of the resources, and so costs no request.
    func probe(for service: CmanPlan.Service) -> ShellProbe? {
        clues(of: service).map { ShellProbe(processesOf: ProcessQuery($0)) }
    }

    /// The processes of `service` on `nodes`, where its manager does not run it. Each program has its own waiver.
    func remains(of service: CmanPlan.Service, on nodes: [String]) -> [DriverFinding] {
        guard let clues = clues(of: service) else { return [] }
        let owners = snapshot.owners
        let sharing = snapshot.state.cman.services.filter { $0.name != service.name && service.sharesProgram(with: $0) }
        let unshared = nodes.filter { node in !sharing.contains { owners[$0.name] == node } }
        guard !unshared.isEmpty else { return [] }
        let answers = site.ask(.readProcesses(ProcessQuery(clues)), on: unshared, for: \.asProcesses)
        return answers.flatMap { answer -> [DriverFinding] in
            switch answer.result {
            case .failure(let finding): [Self.doubt(finding)]
            case .success(let list):
                Dictionary(grouping: list.processes, by: \.name).sorted { $0.key < $1.key }.map { name, processes in
                    Self.remainder(of: service, name, ids: processes.map(\.id), on: answer.node)
                }
            }
        }
    }

    /// The same on each upgraded node on which Pacemaker has nothing of the service.
    func remainsBesidePacemaker(of services: [CmanPlan.Service]) -> [DriverFinding] {
        let instances = snapshot.cluster.instances ?? []
        return services.flatMap { service in
            let used = instances.filter { service.resources.contains($0.resource) }.map(\.node)
            return remains(of: service, on: newNodes(for: service).filter { !used.contains($0) })
        }
    }

    /// A node that answers, but cannot list its processes, must not keep a service down for good.
    static func doubt(_ finding: DriverFinding) -> DriverFinding {
        guard finding.isOf(problem: .unknown) || finding.isOf(.stepFailed) else { return finding }
        let waiver = Waiver(.stopKnown, saying: "processes not checked", on: finding.node)
        return finding.offering(waiver, "; to rely on the scripts alone, pass")
    }

    /// It lasts as long as the gate waits, because a daemon may need minutes to end.
    private static func remainder(of service: CmanPlan.Service, _ name: String, ids: [Int], on node: String)
        -> DriverFinding
    {
        let shown = ids.prefix(mostIDs).map(String.init).joined(separator: " ")
        let rest = ids.count > mostIDs ? " and \(ids.count - mostIDs) more" : ""
        let text =
            "\(service.name) is stopped there, but its \(name) still runs (pid \(shown)\(rest)), so a start on any "
            + "node would run it twice: run `kill \(shown)` there, then `kill -KILL` or reboot the node if it stays, "
            + "and correct the script's `stop`"
        let waiver = Waiver(.stopKnown, saying: "\(service.name) leaves \(name)")
        return DriverFinding(.resource, node: node, text).offering(waiver, "; if it is meant to stay, pass")
    }

    private func newNodes(for service: CmanPlan.Service) -> [String] {
        snapshot.state.newNodes.map(\.name).filter(service.nodes.contains)
    }

    private func clues(of service: CmanPlan.Service) -> ProcessQuery.Clues? {
        guard var clues = ProcessQuery.Clues(of: service.name, probes: Array(service.probes.values)) else { return nil }
        let state = snapshot.state
        clues.noted = state.journal.processes.lists(of: service.name)
        clues.endpoints = state.plan.addresses.filter { $0.service == service.name }.flatMap { address in
            address.ports.map { "\(address.address) \($0.number)" }
        }
        guard side == .new else { return clues }
        clues.variables += service.resources.map { "OCF_RESOURCE_INSTANCE=\($0)" }
        // An init script may be a systemd unit on the new system.
        let paths = clues.scripts.map { $0.split(separator: "/") }.filter { $0.dropLast().last == "init.d" }
        clues.units = paths.compactMap(\.last).map { "\($0).service" }
        return clues
    }
}

extension CmanPlan.Service {
    /// Whether both have the same script or application, whose daemon ends only with the last of them.
    fileprivate func sharesProgram(with other: CmanPlan.Service) -> Bool {
        subjects.values.contains { !$0.hasPrefix("netfs ") && other.subjects.values.contains($0) }
    }
}

extension Action {
    /// Journals the processes that `services` have on `side`. It precedes their stop, and can be repeated.
    static func notingProcesses(of services: [CmanPlan.Service], on side: ClusterSide) -> [Action] {
        services.isEmpty ? [] : [.noteProcesses(services.map(\.name), on: side)]
    }
}

extension CmanMethod {
    /// Throws if a node gives no list, so that nothing is stopped whose end could not be seen.
    func noteProcesses(of names: [String], on side: ClusterSide, observed: ClusterSnapshot) throws {
        // The journal may have got notes since the survey.
        let snapshot = sides(of: ClusterSnapshot(plan: plan, progress: progress, survey: observed.survey))
        let processes = ServiceProcesses(snapshot: snapshot, site: site, side: side)
        var notes: [ProcessNote] = []
        for service in cman.services where names.contains(service.name) {
            for answer in processes.list(of: service, stopping: Set(names)) {
                switch answer.result {
                case .success(let list) where list.processes.isEmpty:
                    guard snapshot.owners[service.name] == answer.node else { continue }
                    let text = "not checked: whether the processes of \(service.name) end, because none was found"
                    site.report(DriverEvent(event: .notice, time: site.now, node: answer.node, text: text))
                case .success(let list): notes.append(ProcessNote(service: service.name, node: answer.node, list: list))
                case .failure(let failure):
                    let finding = ServiceProcesses.doubt(failure)
                    if !options.accepted.covers(finding) { try driver.require { () throws -> Void in throw finding } }
                    try driver.recordWaivers(of: [finding])
                }
            }
        }
        guard !notes.isEmpty else { return }
        var entry = JournalEntry(time: site.now, step: .remember, state: .done)
        entry.processes = notes
        try driver.remember(entry)
    }
}
