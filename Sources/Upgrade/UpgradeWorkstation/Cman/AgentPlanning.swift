import CmanConversion
import CmanTools
import Reporting
import UpgradeAgent
import UpgradeDriver

/// Keeps the agents that each new system gets from the driver, while the old systems still exist.
extension CmanPlanner {
    /// `installer` is that of the conversion.
    func planAgents(installer: String?, for resources: [ConfiguredResource]) throws {
        var scripts: [(name: String, text: String)] = []
        if resources.contains(where: { $0["rgmanager_type"] != nil }) {
            scripts.append((AgentCorrections.originals, AgentInstaller.text(installing: oldAgents())))
        }
        if let installer { scripts.append((ClusterConversion.File.agents.rawValue, installer)) }
        guard !scripts.isEmpty else { return }
        cman.agents = try scripts.map { name, text in
            try planner.directory.store(
                Array(text.utf8),
                as: name,
                for: "\(NodePaths.lockDirectory)/\(name)",
                isSecret: true
            )
        }
    }

    /// A node may have only the agents of the services that it can run.
    private func oldAgents() -> [AgentInstaller.File] {
        let directory = AgentInstaller.oldAgents
        var copies: [String: (file: AgentInstaller.File, node: String)] = [:]
        for name in plan.order.reversed() {
            let answer = try? planner.site.shellAgent(on: name).shell.ask([OldAgents.query()])[0]
            guard let files = answer.flatMap(OldAgents.files) else {
                let remedy = "check that it is readable, and holds less than 2 MB"
                let cause = answer?.verdict.cause.map { " (\($0))" } ?? ""
                planner.fail("agents", "\(directory) cannot be copied from \(name)\(cause)", remedy: remedy)
                continue
            }
            let differing = files.filter { file in copies[file.path].map { $0.file.bytes != file.bytes } == true }
            if let source = differing.first.flatMap({ copies[$0.path]?.node }) {
                let summary =
                    "\(name) has other versions of \(Phrase.shortList(differing.map(\.path))) "
                    + "than \(source), whose copies count"
                planner.findings.append(.warn(summary, remedy: "make them equal, and plan again", about: "agents"))
            }
            for file in files where copies[file.path] == nil { copies[file.path] = (file, name) }
        }
        if !planner.hasFailed {
            planner.findings.append(
                .ok("copied \(Phrase.count(copies.count, "file")) of \(directory) for the wrapper", about: "agents")
            )
        }
        return copies.values.map(\.file).sorted { $0.path < $1.path }
    }
}
