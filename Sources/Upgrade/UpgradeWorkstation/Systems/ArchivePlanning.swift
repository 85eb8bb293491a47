import Reporting
import UpgradeDriver

extension CmanPlanner {
    private static let purpose = "its files that no package could restore are archived"

    /// Nil if the archives fit, or if something replaces them.
    func questionAboutBackup() throws -> OpenQuestion? {
        planner.site.learn(plan)
        guard !planner.site.hooks.contains(.snapshot), !plan.answers.backupExists,
            !request.accepted.contains(.archived)
        else { return nil }
        planner.progress("estimating the nodes' archives")
        let forecast = try ArchiveForecast(of: plan.order, by: planner.site.archiver())
        guard let problem = forecast.problem else {
            planner.note("systems", "before a node is reinstalled, \(Self.purpose); \(forecast.summary)")
            return nil
        }
        return OpenQuestion(
            .backup,
            "Before a node is reinstalled, \(Self.purpose), but \(problem). With yes, the nodes are erased "
                + "without an archive. Do you have a backup of every node?"
        )
    }
}

/// Whether the archives of all old systems will fit on the workstation.
struct ArchiveForecast {
    let summary: String
    /// Nil if they will.
    let problem: String?

    init(of nodes: [String], by archiver: NodeArchiver) throws {
        var total = 0
        var failures: [String] = []
        for (node, estimate) in zip(nodes, archiver.estimates(of: nodes)) {
            switch estimate {
            case .success(let bytes): total += bytes
            case .failure(let finding): failures.append("\(node): \(finding.text)".visible)
            }
        }
        let room = try archiver.room()
        summary =
            "all archives need about \(NodeArchive.size(total)), "
            + "and \(archiver.path) has room for \(NodeArchive.size(room))"
        if let failure = failures.first {
            problem = "their size is unknown (\(failure))"
        } else {
            problem = total > room ? summary : nil
        }
    }
}
