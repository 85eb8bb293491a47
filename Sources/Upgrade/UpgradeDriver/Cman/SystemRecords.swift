import Reporting
import UpgradeModel

/// What the workstation keeps of the old systems (docs/upgrade/new-systems.md). Nil for `services` means all.
package protocol SystemRecords {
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

    fileprivate func obstacle(on node: String) -> Obstacle {
        let advice = commands.isEmpty ? remedy : "run `\(commands.joined(separator: "; "))`"
        let brief = commands.isEmpty ? ["\(text): \(remedy)"] : ["\(text). Run as root:"] + commands.map { "  \($0)" }
        let fact = "for \(service), \(text)"
        // Releases up to 0.5.0 had this advice in the waiver's checksum.
        let former = "\(fact): run prepare.sh again, or fix that by hand"
        return Obstacle(.wrongSystem, node: node, "\(fact): \(advice)").final.about(service, brief: brief)
            .offering(Waiver(.prepared, saying: former, fact: fact, on: node))
    }
}

package struct FileUpdate: Decodable {
    package var written: [String] = []
    /// Those that have changed on both systems.
    package var kept: [String] = []

    package init() {}
}

extension Check {
    package static let recorded = Check(
        "recorded",
        requires: "what the services need of the old system is saved",
        remedy: "Repair the node's Python or tar, or make room in the plan's directory",
        risk: "Local files, such as passwords, are lost with the old system, or are outdated on the new one.",
        phase: .probe
    ) { try $0.failedRecords() }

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
    var updatingFiles: [Action] { plan.hasRecords ? [.updateFiles] : [] }

    /// A node that joins needs all of its services, and in a handover each upgraded node needs those that move.
    fileprivate func receivers(node: UpgradePlan.Node?, handover: Int?) -> (nodes: [String], services: [String]?) {
        guard let handover else { return ([node?.name].compactMap(\.self), nil) }
        return (newNodes.map(\.name), services(of: [handover]).map(\.name))
    }
}

extension GateEvaluation {
    /// A node's script also needs the records of the services' owners.
    fileprivate func failedRecords() throws -> [Obstacle] {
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
            Obstacle(Problem(.unknown, "its record cannot be taken (\(cause)): fix that"), node: node)
                .lasting(HandoverChecks.lag).offering(.recorded, of: node, ", or pass")
        }
    }

    fileprivate func lacksOfNewSystems() throws -> [Obstacle] {
        guard let records = try site.systemRecords() else { return [] }
        let (nodes, services) = try sides.state.receivers(node: gate.node, handover: try? stageIndex)
        return nodes.flatMap { node in
            do {
                return try records.lacks(of: node, for: services).map { $0.obstacle(on: node) }
            } catch {
                let text = "not checked: its accounts and local files (\(error.cause)): fix that"
                let obstacle = Obstacle(Problem(.unknown, text), node: node).lasting(HandoverChecks.lag)
                return [obstacle.offering(.prepared, of: node, ", or pass")]
            }
        }
    }
}

extension CmanMethod {
    /// Passwords may have changed since the administrator ran prepare.sh, and again until their service has stopped.
    func updateFiles(in step: Step) throws {
        guard let records = try site.systemRecords() else { return }
        let (nodes, services) = state.receivers(node: step.node, handover: step.stage)
        // Clients are being served again, so a failure now must not send the services back.
        let isAfterwards = step.id == .monitorService
        if isAfterwards {
            let givers = state.oldNodes.map(\.name)
            for node in (try? records.take(of: givers, owners: [:]))?.keys.sorted() ?? givers {
                let text = "not checked: whether its local files changed just before the handover"
                site.report(DriverEvent(event: .notice, time: site.now, node: node, text: text))
            }
        }
        var hasChanged = false
        for node in nodes {
            func report(_ text: String) {
                site.report(DriverEvent(event: .notice, time: site.now, node: node, text: text.visible))
            }
            do {
                let update = try records.updateFiles(on: node, for: services)
                if !update.written.isEmpty {
                    report("updated \(Phrase.shortList(update.written)) from the record")
                    driver.testStarts.forget(node)
                    hasChanged = true
                }
                guard !update.kept.isEmpty else { continue }
                report("has its own \(Phrase.list(update.kept)), and not the old system's: compare it with the record")
            } catch {
                let text = "its local files cannot be updated (\(error.cause))"
                if isAfterwards {
                    report(text)
                    continue
                }
                let obstacle = Obstacle(.stepFailed, node: node, text).offering(
                    .prepared,
                    of: node,
                    ": fix that, or pass"
                )
                guard options.accepted.covers(obstacle) else { throw driver.failure(at: nil, step.node, [obstacle]) }
                try driver.recordWaivers(of: [obstacle])
            }
        }
        // A handover's gate has judged the former files. A node that joins has its test starts still ahead.
        guard hasChanged, step.stage != nil else { return }
        driver.lastOpening = nil
        for gate in step.gates { try driver.waitForGate(gate, of: step) }
    }

    func preparation(of node: UpgradePlan.Node) -> (before: String, after: String)? {
        guard let records = try? site.systemRecords() else { return nil }
        let directory = Shell.word(records.directory(of: node.name))
        let record =
            switch try? records.omissions(of: node.name) {
            case nil: "There is no record of it"
            case let paths? where paths.isEmpty: "Its record is no backup"
            case let paths?:
                "Its record is no backup, and has left out \(Phrase.shortList(paths)) (see its left-out.txt)"
            }
        return (
            "\(record). Back it up now.\n",
            "Copy \(directory) to the new system, read its prepare.sh, and run that with sh as root.\n"
        )
    }
}

extension Error {
    fileprivate var cause: String { (self as? Obstacle)?.text ?? "\(self)" }
}
