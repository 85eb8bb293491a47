import CmanTools
import Reporting
import UpgradeDriver
import WireFormat

/// Compares the settings of PostgreSQL and Apache with what the service has, and with what rgmanager generated for it.
extension ResourceFitness {
    /// The agent's own order.
    private static let apachePrograms = ["/usr/sbin/httpd2", "/usr/sbin/httpd", "/usr/sbin/apache2"]
    private static let includeLimit = 200

    // MARK: PostgreSQL

    func postgresSettings(of resource: ConfiguredResource) -> [Mismatch] {
        let path = resource["config"] ?? "\(resource.postgresData)/postgresql.conf"
        guard let main = text(of: path) else { return [] }
        let altered = text(of: "\(resource.postgresData)/postgresql.auto.conf") ?? ""
        let settings = PostgresSettings("\(main)\n\(altered)")
        // Another file may override anything.
        guard !settings.hasIncludes else { return [] }
        let faults = [
            addressFault(in: settings, of: resource, at: path), localeFault(in: settings, at: path),
            libraryFault(in: settings, of: resource, at: path),
        ]
        return faults.compactMap(\.self).map { Mismatch(storage.contains(path) ? .data : .system, $0) }
            + socketFaults(in: settings, of: resource).map { Mismatch(.system, $0) }
    }

    private func addressFault(in settings: PostgresSettings, of resource: ConfiguredResource, at path: String)
        -> String?
    {
        let options = (resource["start_opt"] ?? "").split(separator: " ")
        guard !options.contains(where: { $0.hasPrefix("-h") || $0 == "-i" || $0.contains("listen_addresses") }) else {
            return nil
        }
        let hosts = settings.list("listen_addresses")
        let port = resource["pgport"] ?? PostgresSettings.usualPort
        let wanted = addresses.filter { $0.ports.contains { "\($0.number)" == port } }.map(\.address)
        let missing = wanted.filter { address in !hosts.contains { Self.host($0, mayBe: address) } }
        guard !missing.isEmpty else { return nil }
        let line = "listen_addresses = '\((["localhost"] + wanted).joined(separator: ", "))'"
        return "rgmanager generated listen_addresses, and \(path) does not have \(Phrase.list(missing)): "
            + "add `\(line)` to it\(storage.contains(path) ? " where the service runs" : "")"
    }

    /// glibc takes `UTF-8` for `utf8`.
    private func localeFault(in settings: PostgresSettings, at path: String) -> String? {
        func normal(_ name: some StringProtocol) -> String { name.lowercased().filter { $0 != "-" } }
        guard !settings.locales.isEmpty, let listing = system.answer(["locale", "-a"]) else { return nil }
        let installed = Set(listing.split(whereSeparator: \.isNewline).map(normal) + [""])
        let missing = settings.locales.filter { !installed.contains(normal($0)) }.sorted()
        return missing.isEmpty ? nil : "\(path) needs the locale \(Phrase.list(missing)): install or generate it"
    }

    /// The directory of the libraries is the one beside pg_ctl that has PL/pgSQL.
    private func libraryFault(in settings: PostgresSettings, of resource: ConfiguredResource, at path: String)
        -> String?
    {
        let prefix = system.resolving(resource["pgctl"] ?? "/usr/bin/pg_ctl").split(separator: "/").dropLast(2)
        let candidates = ["lib", "lib64", "lib64/pgsql", "lib/postgresql"].map {
            "/\(prefix.joined(separator: "/"))/\($0)"
        }
        guard let directory = candidates.first(where: { !system.paths("\($0)/plpgsql.so").isEmpty }) else { return nil }
        let missing = settings.list("shared_preload_libraries").filter {
            !$0.contains("/") && system.paths("\(directory)/\($0)*").isEmpty
        }
        return missing.isEmpty ? nil : "\(path) loads \(Phrase.list(missing)), which \(directory) lacks: install that"
    }

    /// The agent creates only the directory of its own parameter. The distributions' packages default to one in /run.
    private func socketFaults(in settings: PostgresSettings, of resource: ConfiguredResource) -> [String] {
        guard resource["socketdir"] == nil, resource["start_opt"] == nil else { return [] }
        let isPackaged =
            !system.paths("/usr/lib/tmpfiles.d/postgresql*.conf").isEmpty
            || !system.paths("/usr/lib/postgresql").isEmpty
        let named = settings.list("unix_socket_directories") + settings.list("unix_socket_directory")
        let directories = named.isEmpty && isPackaged ? ["/var/run/postgresql"] : named
        return directories.filter { $0.hasPrefix("/") && !storage.contains($0) && system.paths($0).isEmpty }.map {
            "PostgreSQL needs \($0) for its socket: create it for \(resource["pgdba"] ?? "postgres"), also at boot"
        }
    }

    // MARK: Apache

    func apacheSyntax(of resource: ConfiguredResource) -> [Mismatch] {
        guard let file = resource["configfile"], !storage.contains(file), system.text(file) != nil,
            let program = ([resource["httpd"]].compactMap(\.self) + Self.apachePrograms).flatMap(system.paths).first
        else { return [] }
        let command = [program, "-DSTATUS"] + Self.options(of: resource) + ["-f", file, "-t"]
        let variables = resource["envfiles"] ?? "/etc/apache2/envvars"
        guard let answer = system.run(["sh", "-c", EmbeddedFiles.with_variables_sh, variables] + command, true) else {
            system.noteFailure(of: command, status: nil)
            return []
        }
        guard answer.status != 0 else { return [] }
        let error = answer.output.split(whereSeparator: \.isNewline).suffix(2).joined(separator: " ")
        // Not every version names the directory that it misses.
        guard !storage.isMentioned(in: error), !error.contains("DocumentRoot") else { return [] }
        return [Mismatch(.system, "Apache refuses its configuration (\(error.prefix(300))): correct it")]
    }

    func apacheSettings(of resource: ConfiguredResource) -> [Mismatch] {
        guard members.count(where: { $0.type == "apache" }) == 1, let file = resource["configfile"],
            let files = directives(in: file, options: Self.options(of: resource))
        else { return [] }
        let listens = files.flatMap(\.listens)
        let wanted = addresses.flatMap { address in address.ports.filter(\.isOfWebServer).map(address.endpoint) }
        let unheard = wanted.filter { endpoint in
            !listens.contains { listen in
                let hasPort = UInt16(listen.port).map { $0 == endpoint.port } != false
                return hasPort && listen.host.map { Self.host($0, mayBe: endpoint.address) } != false
            }
        }
        var faults = unheard.map {
            "rgmanager generated Listen, and \(file) has none for \($0.text): add `Listen \($0.text)`"
        }
        let roots = files.flatMap(\.documentRoots)
        let served = facts.settings.values.flatMap { ApacheDirectives($0).documentRoots }.filter(storage.contains).min()
        if let served, !roots.contains(where: { storage.contains($0) || $0.contains("$") }) {
            faults.append("the service has its pages in \(served), and \(file) does not: set `DocumentRoot \(served)`")
        }
        return faults.map { Mismatch(.system, $0) }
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

    // MARK: Helpers

    /// Of a file on the service's storage, only the lines that its owner has reported.
    private func text(of path: String) -> String? {
        storage.contains(path) ? facts.settings[ServiceFacts.normal(path)] : system.text(path)
    }

    /// A name may resolve to anything.
    private static func host(_ host: String, mayBe address: String) -> Bool {
        guard let numeric = IPAddress(host)?.description else { return host != "localhost" }
        return [address, "0.0.0.0", "::"].contains(numeric)
    }

    private static func options(of resource: ConfiguredResource) -> [String] {
        (resource["options"] ?? "").split(whereSeparator: \.isWhitespace).map(String.init)
    }
}
