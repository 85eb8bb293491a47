import FoundationEssentials
import Laboratory

/// A corosync to test: an install prefix, a root directory, this machine's with another libknet, or Ringbridge's own
/// member.
package struct Build: Sendable, Hashable {
    enum Kind: String, Sendable {
        case prefix, root, ours
        /// A prefix that has libknet, but no corosync.
        case libknet
    }

    /// What `--old`, `--new` and `--build` call Ringbridge's own member.
    package static let ours = "ours"
    private static let programDirectories = ["usr/local/sbin", "usr/sbin", "sbin"]

    package let name: String
    let kind: Kind
    /// The absolute path of its directory, or `ours`.
    let location: String
    /// The version, and the lines that `corosync -v` prints. Empty until the build has been identified.
    var version = ""
    var banner: [String] = []
    /// Nil if it has none, or has not been identified.
    var pacemaker: PacemakerRelease?

    /// Checks the name, and that the directory holds a corosync or a libknet.
    package init(name: String, location: String) throws(CompatError) {
        let isWord = name.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "._-".contains($0)) }
        guard isWord, (1...32).contains(name.count), !name.hasPrefix("."), !name.hasPrefix("-") else {
            throw CompatError(
                "'\(name)' is not a name for a build: use up to 32 letters, digits, dots, hyphens and underscores"
            )
        }
        self.name = name
        guard location != Self.ours else {
            kind = .ours
            self.location = location
            return
        }
        let resolved = URL(fileURLWithPath: location).resolvingSymlinksInPath().path
        let path = resolved == "/usr" ? "/" : resolved
        let isRoot = Files.exists(path + "/usr/bin/env")
        let isOfKnet = !isRoot && !Files.exists(path + "/sbin/corosync") && Self.hasKnet(prefix: path)
        kind = isRoot ? .root : isOfKnet ? .libknet : .prefix
        self.location = path
        let places = kind == .prefix ? ["sbin"] : Self.programDirectories
        let home = isOfKnet ? "" : path
        for program in ["corosync", "corosync-quorumtool", "corosync-cfgtool", "corosync-cmapctl"]
        where location.isEmpty || !places.contains(where: { Files.exists("\(home)/\($0)/\(program)") }) {
            guard !isOfKnet else {
                throw CompatError(
                    "the build \(name) has only libknet, and this machine has no \(program) to run on it; "
                        + "install corosync here, or into '\(location)'"
                )
            }
            throw CompatError(
                "the build \(name) has no \(places.count == 1 ? "sbin" : "usr/sbin")/\(program) in '\(location)'; "
                    + "name the --prefix that corosync and its tools or libknet were installed to, a root directory, "
                    + "or '\(Self.ours)'"
            )
        }
    }

    /// Reads `NAME=DIRECTORY`, or a directory that lends its last component as the name.
    package init(argument: String) throws(CompatError) {
        let parts = argument.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false).map(String.init)
        let name = parts.count == 2 ? parts[0] : argument.split(separator: "/").last.map(String.init) ?? "system"
        try self.init(name: name, location: parts.last ?? "")
    }

    /// `3.1.7`, or `3.1.7 with Pacemaker 2.1.5`.
    var versions: String { version + (pacemaker.map { " with Pacemaker \($0.version)" } ?? "") }

    /// The major version; nil for our member, which speaks either. The previews of corosync 3 are called 2.99.
    var generation: Int? { kind == .ours ? nil : version.hasPrefix("2.99.") ? 3 : Int(version.prefix { $0 != "." }) }

    /// Whether it is this release of corosync or a later one. Our member counts as the latest.
    func isAtLeast(_ release: [Int]) -> Bool {
        let numbers = version.split(separator: ".").map { Int($0.prefix(while: \.isNumber)) ?? 0 }
        return kind == .ours || !numbers.lexicographicallyPrecedes(release)
    }

    /// Whether it is known to send its new `config_version` after a reload.
    var announcesReloads: Bool { isAtLeast([2, 4]) }

    /// What `ringbridge node --dialect` calls its packets.
    var dialect: String {
        guard generation == 2 else { return "corosync-3" }
        return version.hasPrefix("2.0.") || version.hasPrefix("2.1.")
            ? "corosync-2.0" : version.hasPrefix("2.2.") ? "corosync-2.2" : "corosync-2"
    }

    var system: Laboratory.System {
        let hasOwnRoot = kind == .root && location != "/"
        return Laboratory.System(root: hasOwnRoot ? location : nil, prefix: hasPrefix ? location : nil)
    }

    var hasPrefix: Bool { kind == .prefix || kind == .libknet }

    var ownsKnet: Bool { hasPrefix && Self.hasKnet(prefix: location) }

    /// The directories of a prefix that may hold its libraries.
    private static func libraryDirectories(of prefix: String) -> [String] {
        let multiarch = Files.names(in: prefix + "/lib").filter { $0.hasSuffix("-linux-gnu") }.map { "lib/" + $0 }
        return (["lib", "lib64"] + multiarch).map { prefix + "/" + $0 }.filter(Files.exists)
    }

    private static func hasKnet(prefix: String) -> Bool {
        libraryDirectories(of: prefix).flatMap(Files.names).contains { $0.hasPrefix("libknet.so") }
    }

    /// How to run one of its programs on a host.
    func command(_ program: String) -> [String] {
        guard hasPrefix else { return [program] }
        let libraries = Self.libraryDirectories(of: location).joined(separator: ":")
        return ["env", "LD_LIBRARY_PATH=" + libraries, kind == .prefix ? "\(location)/sbin/\(program)" : program]
    }

    /// A script that gives a prefix the host's own configuration and state: without `--sysconfdir` and
    /// `--localstatedir`, corosync has both inside its prefix, which is read-only.
    var preparation: [String]? {
        guard kind == .prefix else { return nil }
        let script = """
            mkdir /run/prefix /run/prefix/upper /run/prefix/work
            cd "$0"
            mount -n -t overlay -o lowerdir=.,upperdir=/run/prefix/upper,workdir=/run/prefix/work prefix "$0"
            mkdir -p "$0/etc/corosync" "$0/var"
            mount -n --bind /etc/corosync "$0/etc/corosync"
            mount -n --rbind /var "$0/var"
            """
        return ["sh", "-ec", script, location]
    }

    /// Runs `corosync -v` on a host whose disk is in `directory`, which is removed afterwards.
    func identified(program: CompatProgram, in directory: String) throws -> Build {
        var build = self
        guard kind != .ours else {
            build.version = program.version
            build.banner = ["ringbridge node \(program.version)"]
            return build
        }
        defer { try? FileManager.default.removeItem(atPath: directory) }
        let laboratory = try Laboratory(directory: directory)
        let host = try laboratory.addHost("probe", number: 1, interfaces: [])
        defer { host.powerOff() }
        let enter = try host.boot(system).enter
        let answer = try Command.run(enter + command("corosync") + ["-v"])
        build.banner = answer.lines.filter { !$0.hasPrefix("Copyright") }
        // Corosync Cluster Engine, version '3.1.7'
        build.version = answer.lines.first?.split(separator: "'").dropFirst().first.map(String.init) ?? ""
        guard answer.status == 0 else {
            throw CompatError(
                "the corosync of \(name) does not run: \(answer.lines.joined(separator: "; ")); install what it needs"
            )
        }
        guard let generation = build.generation, generation >= 2 else {
            throw CompatError(
                "the corosync of \(name) has the version '\(build.version)', but 2.0 or later is needed; "
                    + "a build from an archive without tags takes its version from the file .tarball-version"
            )
        }
        if Self.programDirectories.contains(where: { Files.exists("\(location)/\($0)/pacemakerd") }) {
            let features = try Command.run(enter + command("pacemakerd") + ["--features"]).lines
            guard let release = PacemakerRelease(features: features) else {
                throw CompatError(
                    "the pacemakerd of \(name) does not run: \(features.joined(separator: "; ")); install what it needs"
                )
            }
            build.pacemaker = release
            build.banner.append(release.description)
        }
        return build
    }
}

/// The running `ringbridge`, which also provides our member, the relay and `analyze`.
package struct CompatProgram: Sendable {
    let path: String
    let version: String
    /// The paths of its shared libraries; none for the released program.
    private let libraries: [String]

    package init(path: String, version: String) {
        self.path = path
        self.version = version
        let lines = (try? Command.run(["ldd", path]).lines) ?? []
        libraries = lines.flatMap { $0.split(whereSeparator: \.isWhitespace) }.filter { $0.hasPrefix("/") }.map(
            String.init
        )
    }

    /// `system` with this program, and with those of its libraries that a host would lack.
    func added(to system: Laboratory.System) -> Laboratory.System {
        var system = system
        system.binds += [path]
        system.binds += libraries.filter { library in
            let isOfSystem = library.hasPrefix("/lib") || library.hasPrefix("/usr/lib")
            return !isOfSystem
                || (try? FileManager.default.attributesOfItem(atPath: (system.root ?? "") + library)) == nil
        }
        return system
    }
}
