import DaemonQueries
import Glibc
import UpgradeDriver

/// Relates the node's files to its packages.
public enum PackageFiles {
    /// The parameters in which agents take a program.
    private static let programParameters = ["binary", "binfile", "bin", "httpd", "pgctl", "psql", "binpath"]
    /// By agent, where it looks for its program without such a parameter.
    private static let usualPrograms = [
        "nginx": ["/usr/sbin/nginx"], "apache": ["/usr/sbin/httpd", "/usr/sbin/apache2"],
        "pgsql": ["/usr/bin/pg_ctl"], "pgsqlms": ["/usr/bin/pg_ctl"], "redis": ["/usr/bin/redis-server"],
        "mysql": ["/usr/bin/mysqld_safe"], "galera": ["/usr/bin/mysqld_safe"],
    ]
    /// dpkg, ucf and rpm give these to the version of a configuration file that is not in use.
    private static let asideSuffixes = ["dpkg-dist", "dpkg-old", "ucf-dist", "ucf-old", "rpmnew", "rpmsave"]
    /// Every update of ca-certificates leaves this copy, and has already merged it.
    private static let routineBackup = "ca-certificates.conf.dpkg-old"

    /// By package, the resources whose agent, unit or program it contains.
    static func users(in cib: CIBElement, on node: String, manager: PackageManager) throws -> [String: [String]] {
        let methods = ResourceProbes.methods(in: cib, on: node)
        var byFile: [String: Set<String>] = [:]
        for resource in ConfiguredResource.all(in: cib, on: node) {
            for path in files(of: resource, methods[resource.id]) { byFile[path, default: []].insert(resource.id) }
        }
        var users: [String: Set<String>] = [:]
        for (path, resources) in byFile where path.hasPrefix("/") {
            for package in try owners(of: path, manager) { users[package, default: []].formUnion(resources) }
        }
        return users.mapValues { $0.sorted() }
    }

    /// The configuration files that a package manager has set aside within the last `seconds`.
    static func setAside(within seconds: Double, below directory: String = "/etc") throws -> [String] {
        let names = asideSuffixes.flatMap { ["-o", "-name", "*.\($0)"] }.dropFirst()
        // A package's file keeps its mtime, so only the ctime dates its arrival.
        let age = ["-cmin", "-\(Int(min(max(seconds, 0), 1e9) / 60) + 1)"]
        let arguments: [String] = [directory, "-xdev", "("] + names + [")", "!", "-name", routineBackup]
        let listing = try Tool.run("find", arguments + age + ["-print0"], isParsed: true)
        return listing.split(separator: "\0").map(String.init).sorted()
    }

    /// From lines such as `a, b:amd64: /path`. Those about a diversion or a file without an owner begin with words.
    public static func owners(listing: String) -> Set<String> {
        let lists = listing.split(separator: "\n").compactMap { line in
            line.firstRange(of: ": /").map { line[..<$0.lowerBound] }
        }
        let names = lists.flatMap { $0.split(separator: ", ") }.filter { !$0.contains(" ") }
        return Set(names.map { String($0.prefix { $0 != ":" }) }).subtracting([""])
    }

    private static func files(of resource: ConfiguredResource, _ method: ResourceProbes.Method?) -> [String] {
        switch method {
        case .agent(let path):
            var programs = programParameters.compactMap { resource[$0] }
            if let directory = resource["bindir"] { programs.append("\(directory)/pg_ctl") }
            return [path] + (programs.isEmpty ? usualPrograms[resource.type] ?? [] : programs)
        case .unit(let name):
            let unit = name.firstIndex(of: "@").map { String(name[...$0]) } ?? name
            return ["/lib", "/usr/lib"].map { "\($0)/systemd/system/\(unit)" }.flatMap { [$0, "\($0).service"] }
                + ["/etc/init.d/\(name)"]
        case nil: return resource.standard == "stonith" ? ["/usr/sbin/\(resource.type)"] : []
        }
    }

    private static func owners(of path: String, _ manager: PackageManager) throws -> Set<String> {
        guard let resolved = realpath(path, nil) else { return [] }
        defer { free(resolved) }
        let target = String(cString: resolved)
        guard manager == .apt else {
            let arguments = ["--query", "--queryformat=%{NAME}: /\\n", "--file", target]
            return owners(listing: try Tool.run("rpm", arguments, accepting: 0...1, isParsed: true))
        }
        // dpkg knows a file only by the path in its package, which may be that before the merge of /usr.
        let paths = Set([path, target, target.hasPrefix("/usr/") ? String(target.trimmingPrefix("/usr")) : target])
        let arguments = ["--search"] + paths.sorted()
        return owners(listing: try Tool.run("dpkg-query", arguments, accepting: 0...1, isParsed: true))
    }
}
