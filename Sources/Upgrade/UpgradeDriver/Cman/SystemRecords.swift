import Reporting
import UpgradeModel

/// What the workstation keeps of the old systems (docs/upgrade/new-systems.md). Nil for `services` means all.
package protocol SystemRecords {
    /// They say whose the files in a `CommonTree` are.
    var accepted: Waivers { get set }
    /// It has the node's prepare.sh.
    func directory(of node: String) -> String
    /// `owners` are by service. Returns the cause for each node that has failed.
    func take(of nodes: [String], owners: [String: String]) throws -> [String: String]
    /// The paths that the node's record has left out; nil if it has no record.
    func omissions(of node: String) throws -> [String]?
    func lacks(of node: String, for services: [String]?) throws -> [SystemLack]
    /// For each service, a sentence without its full stop about the files that no new system gets.
    func filesLeftBehind() throws -> [String]
    /// Brings the files that prepare.sh has restored up to the latest records.
    func updateFiles(on node: String, for services: [String]?) throws -> FileUpdate
    /// Nil if the service has none.
    func localFiles(of service: String) throws -> LocalFileSummary?
    /// Only the last copy changes the receiver's files. The others prepare it, while the service may still run.
    /// It may throw `DisputedFiles`.
    func copyFiles(of service: String, from giver: FileHolder, to receiver: FileHost, isLast: Bool) throws -> FileUpdate
    /// A last copy to a new system, from the record of an old one that is lost. It may throw `DisputedFiles` too.
    func copyRecordedFiles(of service: String, from giver: FileHost, to receiver: FileHost) throws -> FileUpdate
    /// Keeps them on the workstation, for a later copy from a holder that `isSaved`.
    func saveFiles(of service: String, from giver: FileHost) throws
    /// Sets the queues aside on a node that does not run the service, and discards what was copied ahead.
    func restFiles(of service: String, on host: FileHost, hasLeftSide: Bool) throws -> FileUpdate
    /// What `plan` says about the old nodes' firewalls.
    func firewallFindings(accepting accepted: Waivers) throws -> [Finding]
    /// Takes the shared files from the groups that only happen to have an old id. Returns sentences without a
    /// full stop.
    func regroupSharedFiles(on nodes: [String]) throws -> [String]
    /// Moves what the preparation and the copies have left on the node into an archive. Returns its path, if any.
    func collectLeftovers(of node: String) throws -> String?
}

/// Something that a service had on the old systems.
package struct SystemLack {
    package var service: String
    package var text: String
    package var remedy: String
    /// If there are any, they replace the remedy.
    package var commands: [String]

    package init(of service: String, _ text: String, remedy: String, commands: [String] = []) {
        self.service = service
        self.text = text.visible
        self.remedy = remedy
        self.commands = commands.map(\.visible)
    }

    fileprivate func finding(on node: String) -> DriverFinding {
        let advice = commands.isEmpty ? remedy : "run `\(commands.joined(separator: "; "))`"
        let brief = commands.isEmpty ? ["\(text): \(remedy)"] : ["\(text). Run as root:"] + commands.map { "  \($0)" }
        let fact = "for \(service), \(text)"
        // Releases up to 0.5.0 had this advice in the waiver's checksum.
        let former = "\(fact): run prepare.sh again, or fix that by hand"
        return DriverFinding(.wrongSystem, node: node, "\(fact): \(advice)").final.about(service, brief: brief)
            .offering(Waiver(.prepared, saying: former, fact: fact, on: node))
    }
}

package struct FileUpdate: Decodable {
    package var written: [String] = []
    /// Those that could not be replaced, because they are in use or belong to a package.
    package var kept: [String] = []
    /// The directories that have the former versions.
    package var keeping: [String] = []
    /// Only a copy has these: the `DisputedFiles`, and those that would be such but for a waiver.
    package var disputed: [String]?
    package var leftBehind: [String]?

    package init() {}

    package mutating func add(_ other: FileUpdate) {
        written += other.written
        kept += other.kept
        keeping += other.keeping.filter { !keeping.contains($0) }
    }
}

extension Check {
    package static let recorded = Check(
        "recorded",
        requires: "what the services need of the old system is saved",
        remedy: "Fix what the finding names, or decide with its waiver",
        risk: "Local files, such as passwords, are lost with the old system, or are outdated on the new one.",
        phase: .probe
    ) { try $0.failedRecords() }

    /// Before an upgraded node leaves in a rollback, for a service that the driver could not take away first.
    static let leavesNoLocalData = recorded.variant { try $0.dataLeftBehind() }

    package static let prepared = Check(
        "prepared",
        requires: "the new system has the accounts and the local files of the services",
        remedy: "Correct the new system",
        risk: "A service starts, but refuses its clients or cannot use their files.",
        phase: .probe
    ) { try $0.lacksOfNewSystems() }
}

extension CmanState {
    var recorded: [Check] { plan.hasRecords ? [.recorded] : [] }
    var prepared: [Check] { plan.hasRecords ? [.prepared] : [] }
    var movesFiles: Bool { plan.hasRecords }

    /// A node that joins needs all of its services, and in a handover each upgraded node needs those that move.
    fileprivate func receivers(node: UpgradePlan.Node?, handover: Int?) -> (nodes: [String], services: [String]?) {
        guard let handover else { return ([node?.name].compactMap(\.self), nil) }
        return (newNodes.map(\.name), services(of: [handover]).map(\.name))
    }
}

extension GateEvaluation {
    /// A node's script also needs the records of the services' owners.
    fileprivate func failedRecords() throws -> [DriverFinding] {
        guard let records = try site.systemRecords() else { return [] }
        let sides = try sides
        var owners: [String: String] = [:]
        for service in sides.state.oldServices { owners[service.name] = sides.oldOwner(of: service.name) }
        let services = gate.node == nil ? try sides.state.services(of: [stageIndex]) : sides.state.oldServices
        let wanted = Set((services.map { owners[$0.name] } + [gate.node?.name]).compactMap(\.self))
        let nodes = wanted.subtracting(sides.state.journal.fencedNodes).sorted()
        let failures: [String: String]
        do { failures = try records.take(of: nodes, owners: owners) } catch {
            failures = Dictionary(uniqueKeysWithValues: nodes.map { ($0, error.cause) })
        }
        return failures.sorted { $0.key < $1.key }.map { node, cause in
            DriverFinding(Problem(.unknown, "its record cannot be taken (\(cause)): fix that"), node: node)
                .lasting(HandoverChecks.lag).offering(.recorded, of: node, ", or pass")
        }
    }

    fileprivate func dataLeftBehind() throws -> [DriverFinding] {
        guard let node = gate.node?.name, let records = try site.systemRecords() else { return [] }
        let sides = try sides
        let names = sides.state.services(of: sides.state.journal.released).map(\.name)
        return names.filter { sides.owners[$0] == node && records.mayHaveData(of: $0) }.map { name in
            let text = "runs \(name), whose local files would stay behind: move it, and copy them"
            let waiver = CmanMethod.waiver(ofFailover: name)
            return DriverFinding(.resource, node: node, text).final.offering(waiver, ", or pass")
        }
    }

    fileprivate func lacksOfNewSystems() throws -> [DriverFinding] {
        guard let records = try site.systemRecords() else { return [] }
        let (nodes, services) = try sides.state.receivers(node: gate.node, handover: try? stageIndex)
        return nodes.flatMap { node in
            do {
                return try records.lacks(of: node, for: services).map { $0.finding(on: node) }
            } catch {
                let text = "not checked: its accounts and local files (\(error.cause)): fix that"
                let finding = DriverFinding(Problem(.unknown, text), node: node).lasting(HandoverChecks.lag)
                return [finding.offering(.prepared, of: node, ", or pass")]
            }
        }
    }
}

extension CmanMethod {
    func preparation(of node: UpgradePlan.Node) -> (before: String, after: String)? {
        let files = whereabouts(ofFilesOn: node)
        guard let records = try? site.systemRecords() else { return (files, "") }
        let directory = Shell.word(records.directory(of: node.name))
        return (
            files,
            "Copy \(directory) to the new system, and run its prepare.sh with sh as root. Write your own repairs into "
                + "site.sh in the plan's directory.\n"
        )
    }
}

extension Error {
    var cause: String { (self as? DriverFinding)?.text ?? (self as? DisputedFiles)?.text ?? "\(self)" }
}
