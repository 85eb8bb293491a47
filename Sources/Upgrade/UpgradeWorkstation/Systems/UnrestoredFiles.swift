import Reporting

/// The site's files that the records have, but that only the administrator can adapt to a new system.
struct UnrestoredFiles {
    struct File {
        var path: String
        /// Nil if it mentions none.
        var service: String?
        /// The node whose etc.tar has it.
        var holder: String
        /// The nodes that may need it.
        var users: Set<String>
        var kind: SystemSurvey.Requirement.Kind
    }

    private static let mostFilesOfDirectory = 3

    private(set) var all: [File] = []

    init(of services: [RecordedService], order: [String], records: [String: SystemRecord]) {
        // An idle node cannot know all that the owner's record restores.
        let trees = Set(records.values.flatMap { $0.survey.trees.map(\.path) })
        let added = Set(records.values.flatMap { $0.survey.added ?? [] })
        /// The longest list comes first, which is the owner's: only that node has seen the processes.
        func files(of service: RecordedService?, _ list: (SystemSurvey) -> [String]?) -> [File] {
            let lists = order.reversed().map { node in
                (node: node, paths: records[node].flatMap { list($0.survey) } ?? [])
            }
            var found: [String: File] = [:]
            for (node, paths) in lists.sorted(by: { $0.paths.count > $1.paths.count }) {
                for path in paths where trees.isDisjoint(with: NodeNeeds.parents(of: path) + [path]) {
                    let kind: SystemSurvey.Requirement.Kind = added.contains(path) ? .added : .edited
                    let users = Set(service?.nodes ?? [])
                    let file = File(path: path, service: service?.name, holder: node, users: users, kind: kind)
                    found[path, default: file].users.insert(node)
                }
            }
            return found.values.sorted { $0.path < $1.path }
        }
        let related = services.flatMap { service in files(of: service) { $0.services[service.name]?.leftBehind } }
        let known = Set(related.map(\.path))
        all = related + files(of: nil) { $0.otherFiles }.filter { !known.contains($0.path) }
    }

    /// One for each service, and one for the rest. `present` has the files that each new system is known to have.
    func sentences(in store: RecordStore, present: [String: Set<String>]) -> [String] {
        let lacking = all.filter { file in file.users.contains { present[$0]?.contains(file.path) != true } }
        let groups = Dictionary(grouping: lacking, by: \.service)
        let services: [String?] = groups.keys.compactMap(\.self).sorted()
        return (services + [nil]).compactMap { service in
            guard let files = groups[service] else { return nil }
            let paths = service == nil ? Self.abridged(files.map(\.path)) : files.map(\.path)
            let archives = Self.archives(of: files, in: store.path)
            return
                "\(service ?? "other files of the site"): not restored, and saved in \(archives): \(Phrase.list(paths))"
                .visible
        }
    }

    /// Names those that have `files`, below the directory of all records.
    static func archives(of files: [File], in directory: String) -> String {
        let names = Set(files.map { RecordStore.fileName(of: $0.holder) }).sorted()
        let nodes = names.count == 1 ? names[0] : "{\(names.joined(separator: ","))}"
        return "\(directory)/\(nodes)/\(RecordStore.etcArchive)"
    }

    /// Names a directory of /etc in place of its many files.
    private static func abridged(_ paths: [String]) -> [String] {
        let directories = Dictionary(grouping: paths) { path in
            path.hasPrefix("/etc/") ? "/" + path.split(separator: "/").prefix(2).joined(separator: "/") : path
        }
        return directories.flatMap { $1.count > mostFilesOfDirectory ? ["\($1.count) files in \($0)"] : $1 }.sorted()
    }
}

/// What `finish` has found on a new system. It is stored, because the evidence leaves the node with the secrets.
struct FinalState: Codable {
    static let fileName = "final-state.json"

    /// Those of the `UnrestoredFiles` that the administrator has carried over.
    var present: [String] = []
    var hasRunSiteScript = false
}
