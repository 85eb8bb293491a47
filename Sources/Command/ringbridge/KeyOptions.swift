import ArgumentParser
import TotemSecurity

/// The options that name the keys for decrypting packets.
struct KeyOptions: ParsableArguments {
    @Option(
        name: .customLong("key"),
        help: ArgumentHelp("A key file (authkey) to try on encrypted packets; repeatable.", valueName: "file"),
        completion: .file()
    )
    var files: [String] = []

    @Option(
        name: .customLong("key-dir"),
        help: ArgumentHelp("Try every file in this directory as a key; repeatable.", valueName: "directory"),
        completion: .directory
    )
    var folders: [String] = []

    @Option(
        name: .customLong("cluster"),
        help: ArgumentHelp(
            "Try the key that cman derives from this cluster name when it has no key file; repeatable.",
            valueName: "name"
        )
    )
    var clusterNames: [String] = []

    /// Returns all keys in the order of the options, and prints any warnings about them to standard error.
    func load() throws(SecurityKeyFile.Failure) -> [SecurityKey] {
        var keys: [SecurityKey] = []
        var warnings: [String] = []
        for path in files {
            let loaded = try SecurityKeyFile.load(path: path)
            keys.append(loaded.key)
            warnings += loaded.warnings
        }
        for path in folders {
            let loaded = try SecurityKeyFile.loadFolder(path: path)
            keys += loaded.keys
            warnings += loaded.warnings
        }
        for warning in warnings { StandardError.report("warning: \(warning)") }
        return keys + clusterNames.map { SecurityKey(clusterName: $0) }
    }
}
