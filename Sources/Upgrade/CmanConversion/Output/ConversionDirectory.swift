import Configuration
import Glibc
import PreflightKit
import Reporting

extension ClusterConversion {
    /// Writes the files into `directory`, which is created if necessary, and over existing files only with `replaces`.
    /// Nothing is written unless all names are usable, and the file at `source` is never overwritten.
    package func write(to directory: String, replaces: Bool, madeFrom source: String) throws(ConfigurationError) {
        let prefix = directory.hasSuffix("/") ? directory : "\(directory)/"
        try Self.create(directory)
        for file in File.allCases {
            let path = prefix + file.rawValue
            if files[file] != nil {
                try NewFile.refuse(path, ifItIsOneOf: [source])
                try NewFile.check(path, replaces: replaces)
            } else if file == .bridge, access(path, F_OK) == 0 {
                throw ConfigurationError(
                    ConfigurationPlace(file: path),
                    "would not match the new files, which are not made for a bridge",
                    remedy: "pass the addresses again, remove it, or choose another directory"
                )
            }
        }
        for file in File.allCases {
            guard let text = files[file] else {
                if file == .agents, replaces { unlink(prefix + file.rawValue) }
                continue
            }
            try NewFile.write(text, to: prefix + file.rawValue, replaces: replaces, isPrivate: file.hasPasswords)
        }
    }

    private static func create(_ directory: String) throws(ConfigurationError) {
        if mkdir(directory, 0o755) == 0 || errno == EEXIST && access("\(directory)/.", F_OK) == 0 { return }
        let reason = String(cString: strerror(errno))
        throw ConfigurationError(
            ConfigurationPlace(file: directory),
            "cannot be used as the output directory: \(reason)",
            remedy: "name a directory, or a new one whose parent exists"
        )
    }
}
