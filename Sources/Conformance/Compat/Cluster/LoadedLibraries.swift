import Glibc

/// The libraries and modules that a daemon has really loaded.
enum LoadedLibraries {
    /// Those that can change what goes on the wire.
    private static let names = [
        "libknet.", "libqb.", "libtotem_pg.", "crypto_", "compress_", "libnss3.", "libcrypto.", "libgcrypt.",
    ]

    /// Their paths on the host.
    static func of(process: Int32) -> Set<String> {
        // The mapping that holds a file's code is enough.
        let paths = lines(ofProcFile: "/proc/\(process)/maps", containing: " r-xp ").compactMap { line in
            line.firstIndex(of: "/").map { String(line[$0...]) }
        }
        return Set(paths.filter { path in names.contains { file(of: path).hasPrefix($0) } })
    }

    /// The problem with the libraries of a daemon, or nil. `ownsKnet` is true if its prefix holds a libknet.
    static func fault(in loaded: Set<String>, of build: Build, ownsKnet: Bool, profile: CompatProfile, usesKnet: Bool)
        -> RunFailure?
    {
        guard loaded.contains(where: { file(of: $0).hasPrefix("libqb.") }) else {
            return RunFailure(
                .laboratory,
                "cannot see which libraries the corosync of \(build.name) has loaded; it must link libqb dynamically"
            )
        }
        let own =
            (build.kind == .prefix ? ["libtotem_pg."] : []) + (ownsKnet ? ["libknet.", "crypto_", "compress_"] : [])
        for path in loaded.sorted()
        where own.contains(where: { file(of: path).hasPrefix($0) }) && !path.hasPrefix(build.location + "/") {
            return RunFailure(
                .laboratory,
                "\(build.name) has loaded \(path) instead of its own; rebuild it with --prefix=\(build.location)"
            )
        }
        if usesKnet, ![.defaults, .plain, .config].contains(profile),
            !loaded.contains(where: { file(of: $0).hasPrefix("crypto_") })
        {
            return RunFailure(
                .failed,
                "\(build.name) has loaded no crypto module, although corosync.conf sets crypto_hash"
            )
        }
        return nil
    }

    private static func file(of path: String) -> Substring { path.split(separator: "/").last ?? "" }

    /// The lines of a file in /proc, which has no size.
    static func lines(ofProcFile path: String, containing text: String = "") -> [String] {
        guard let file = fopen(path, "re") else { return [] }
        defer { fclose(file) }
        var lines: [String] = []
        withUnsafeTemporaryAllocation(of: CChar.self, capacity: 8192) { buffer in
            while let line = fgets(buffer.baseAddress, Int32(buffer.count), file) {
                line[Int(strcspn(line, "\n"))] = 0
                if strstr(line, text) != nil { lines.append(String(cString: line)) }
            }
        }
        return lines
    }
}
