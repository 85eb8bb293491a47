import CmanTools
import Reporting
import UpgradeDriver

/// What `finish` does on the new systems, with Scripts/new_leftovers.py.
extension SystemRecorder {
    private struct Regrouping: Decodable {
        /// The new system's groups that have the id of an old one.
        var holders: [String]
        /// The service's file systems that the node has mounted.
        var mounted: [String]
        var changed: Int
    }

    /// Neither the size of the replaced files nor the number of the shared ones is known in advance.
    private static let longestSeconds = 6 * 3600

    func collectLeftovers(of node: String) throws -> String? {
        let access = access(node)
        func arguments(_ task: String) -> [String] { ["task=\(task)"] + mounts.map { "skip=\($0)" } }
        func ask(_ task: String) throws -> [String] {
            let text = "\(task) the files of the preparation"
            return try RecordProgram.leftovers.ask(
                arguments(task),
                over: access.shell,
                waiting: Self.seconds,
                text: text
            )
        }
        try saveFinalState(of: node)
        guard try !ask("list").isEmpty else { return nil }
        // After an interrupted removal, only the earlier archive has all files.
        var name = "preparation.tar"
        for number in 2... {
            guard store.has(name, of: node) else { break }
            name = "preparation-\(number).tar"
        }
        try store.replaceArchive(name, of: node) {
            let script = RecordProgram.leftovers.script(arguments("pack"))
            try access.stream.run(script, limit: .max, seconds: Self.longestSeconds, receive: $0)
        }
        if let left = try ask("remove").first { throw DriverFinding(.stepFailed, "\(left) cannot be removed".visible) }
        return "\(store.directory(of: node))/\(name)"
    }

    /// After an interrupted removal, only the earlier result has all that the node has shown.
    private func saveFinalState(of node: String) throws {
        let files = try unrestoredFiles().all.filter { $0.users.contains(node) }
        let site = try store.siteScript.requirements()
        let lacks = try compare(node, with: files.map { .init(kind: $0.kind, subject: $0.path) } + site).lacks
        var state = store.finalState(of: node) ?? FinalState()
        state.present = Set(state.present + zip(files, lacks).filter { $0.1.isEmpty }.map { $0.0.path }).sorted()
        if lacks.dropFirst(files.count).allSatisfy(\.isEmpty) { state.hasRunSiteScript = true }
        try store.save(state, of: node)
    }

    func regroupSharedFiles(on nodes: [String]) throws -> [String] {
        let records = try store.records(of: plan.order)
        // The clients of NFS have their own groups, which the ids must go on matching.
        return try services.filter { !$0.mounts.isEmpty && !$0.servesNFS }.flatMap { service -> [String] in
            let groups = Self.idleGroups(in: records.values.compactMap { $0.survey.services[service.name] })
            guard !groups.isEmpty else { return [] }
            let script = RecordProgram.leftovers.script(
                ["task=regroup"] + service.mounts.map { "mount=\($0)" } + groups
            )
            let answers = try nodes.filter(service.nodes.contains).map { node in
                var reply: [UInt8] = []
                try access(node).stream.run(script, limit: 1 << 20, seconds: Self.longestSeconds) { reply += $0 }
                return try JSON.read(Regrouping.self, from: reply)
            }
            let holders = Phrase.list(Set(answers.flatMap(\.holders)).sorted())
            let changed = answers.reduce(0) { $0 + min($1.changed, Int(Int32.max)) }
            let absent = Set(service.mounts).subtracting(answers.flatMap(\.mounted)).sorted()
            var sentences: [String] = []
            if changed > 0 {
                sentences.append("\(changed) shared files belonged to the group \(holders), and now to the group root")
            }
            if !absent.isEmpty, answers.contains(where: { !$0.holders.isEmpty }) {
                sentences.append(
                    "no node has \(Phrase.list(absent)) mounted, so the group \(holders) may still have access there: "
                        + "change that with `chgrp -R`"
                )
            }
            return sentences.map { "\(service.name): \($0)".visible }
        }
    }

    /// The old groups that shared files have only because their owner does, so that prepare.sh need not keep the id.
    private static func idleGroups(in surveys: [SystemSurvey.Service]) -> [String] {
        let groups = surveys.flatMap(\.groups)
        let needed = Set(groups.filter(\.givesAccess).map(\.id))
        let arguments = groups.filter { $0.sharedFile != nil && !needed.contains($0.id) }.flatMap { group in
            let names = PackageNames.accounts(for: group.name).joined(separator: ":")
            return surveys.flatMap(\.users).filter { $0.group == group.name }.map {
                "group=\($0.id):\(group.id):\(names)"
            }
        }
        return Set(arguments).sorted()
    }
}
