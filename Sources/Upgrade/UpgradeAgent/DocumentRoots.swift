import CmanTools
import UpgradeDriver

/// With its package's own page, Apache passes a test start and the probe of its port, but serves none of the site.
extension ResourceFitness {
    private static let includeLimit = 200

    func documentRoot(of resource: ConfiguredResource) -> [Mismatch] {
        let former = facts.settings.values.flatMap { ApacheDirectives($0).documentRoots }
        guard members.count(where: { $0.type == "apache" }) == 1, let file = resource["configfile"],
            let served = former.filter(storage.contains).min(),
            let files = directives(in: file, options: Self.options(of: resource)),
            !files.flatMap(\.documentRoots).contains(where: { storage.contains($0) || $0.contains("$") })
        else { return [] }
        let text = "the service has its pages in \(served), and \(file) does not: set `DocumentRoot \(served)`"
        return [Mismatch(.system, text)]
    }

    /// Those of `file` and of what it includes; nil if one of them cannot be read.
    private func directives(in file: String, options: [String]) -> [ApacheDirectives]? {
        guard !options.contains("-c"), !options.contains("-C") else { return nil }
        var root = Array(zip(options, options.dropFirst())).last { $0.0 == "-d" }?.1
        var pending = [file]
        var found: [ApacheDirectives] = []
        for _ in 0..<Self.includeLimit {
            guard let path = pending.popLast() else { return found }
            guard let directives = text(of: path).map(ApacheDirectives.init) else { return nil }
            root = directives.serverRoot ?? root
            found.append(directives)
            for include in directives.includes {
                guard let pattern = include.hasPrefix("/") ? include : root.map({ "\($0)/\(include)" }),
                    !pattern.contains("$"), !storage.contains(pattern)
                else { return nil }
                pending += system.paths(pattern)
            }
        }
        return nil
    }

    /// Of a file on the service's storage, only the lines that its owner has reported.
    private func text(of path: String) -> String? {
        storage.contains(path) ? facts.settings[ServiceFacts.normal(path)] : system.text(path)
    }

    private static func options(of resource: ConfiguredResource) -> [String] {
        (resource["options"] ?? "").split(whereSeparator: \.isWhitespace).map(String.init)
    }
}
