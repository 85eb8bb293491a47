import CmanConversion
import CmanTools
import Reporting
import UpgradeDriver

/// The old agents that the administrator has changed on the upgraded nodes. Further files may belong to a package.
enum AgentCorrections {
    static let originals = "install-old-agents.sh"
    private static let corrected = "install-corrected-agents.sh"

    /// `copies` are by node, and `installers` the text of the scripts that have put them there.
    static func find(in copies: [String: [AgentInstaller.File]], installers: String) throws(DriverFinding)
        -> [AgentInstaller.File]
    {
        var found: [String: (file: AgentInstaller.File, node: String)] = [:]
        for (node, files) in copies.sorted(by: { $0.key < $1.key }) {
            for file in files where AgentInstaller.script(installers, hasOtherVersionOf: file) {
                if let other = found.updateValue((file, node), forKey: file.path), other.file != file {
                    let text = "\(other.node) and \(node) have different corrections of \(file.path): make them equal"
                    throw DriverFinding(.stepFailed, text)
                }
            }
        }
        return found.values.map(\.file).sorted { $0.path < $1.path }
    }

    /// A script that installs the corrections of `nodes`; nil if there are none.
    static func installer(
        after planned: [UpgradePlan.File],
        from nodes: [String],
        site: Workstation,
        directory: PlanDirectory
    ) throws -> UpgradePlan.File? {
        guard planned.contains(where: { $0.name == originals }) else { return nil }
        var copies: [String: [AgentInstaller.File]] = [:]
        for node in nodes {
            copies[node] = OldAgents.files(in: try site.shellAgent(on: node).shell.ask([OldAgents.query()])[0])
            guard copies[node] == nil else { continue }
            let text = "\(AgentInstaller.oldAgents) cannot be read on \(node): restore it, and keep it below 2 MB"
            throw DriverFinding(.stepFailed, text)
        }
        let installers = String(decoding: try planned.flatMap(directory.content), as: UTF8.self)
        let files = try find(in: copies, installers: installers)
        guard !files.isEmpty else { return nil }
        return try directory.store(
            Array(AgentInstaller.text(installing: files).utf8),
            as: corrected,
            for: "\(NodePaths.lockDirectory)/\(corrected)",
            isSecret: true
        )
    }
}
