import CmanConversion
import Configuration
import Glibc
import Reporting

/// Recognises a file that is meant for another command.
enum MisplacedFile {
    private static let headSize = 4096
    private static let archiveSuffixes = [
        ".tar", ".tgz", ".txz", ".tar.gz", ".tar.bz2", ".tar.xz", ".tar.zst", ".tar.lz4", ".zip",
    ]

    static func refuse(at path: String) throws(ConfigurationError) {
        try refuseReport(at: path)
        try refuseClusterConf(at: path)
    }

    static func refuseAsCapture(at path: String) throws(ConfigurationError) {
        var status = stat()
        let isDirectory = stat(path, &status) == 0 && status.st_mode & S_IFMT == S_IFDIR
        guard isDirectory || isArchive(path) else { return try refuseClusterConf(at: path) }
        throw ConfigurationError(
            ConfigurationPlace(file: path),
            "is \(isDirectory ? "a directory" : "an archive"), which this command does not read",
            remedy: "\(isDirectory ? "" : "unpack it, and ")pass its captures; "
                + "`ringbridge analyze` reads all captures and logs in it"
        )
    }

    private static func isArchive(_ path: String) -> Bool {
        archiveSuffixes.contains(where: path.hasSuffix) && access(path, F_OK) == 0
    }

    /// A sosreport, packed or not.
    static func refuseReport(at path: String) throws(ConfigurationError) {
        let isArchive = isArchive(path)
        guard isArchive || access("\(path)/etc", F_OK) == 0 else { return }
        throw ConfigurationError(
            ConfigurationPlace(file: path),
            "is \(isArchive ? "an archive" : "a directory"), which this command does not read",
            remedy: "\(isArchive ? "unpack it, and " : "")pass its etc/cluster/cluster.conf or "
                + "etc/corosync/corosync.conf to `ringbridge convert`; `ringbridge analyze` reads a sosreport's logs"
        )
    }

    static func refuseClusterConf(at path: String) throws(ConfigurationError) {
        var status = stat()
        // A pipe can be read only once.
        guard stat(path, &status) == 0, status.st_mode & S_IFMT == S_IFREG, let file = fopen(path, "rbe") else {
            return
        }
        defer { fclose(file) }
        var head = [UInt8](repeating: 0, count: headSize)
        let count = fread(&head, 1, headSize, file)
        let text = String(decoding: head[..<count], as: UTF8.self)
        guard ClusterConversion.applies(to: text), text.contains("<cluster ") else { return }
        throw ConfigurationError(
            ConfigurationPlace(file: path),
            "is a cluster.conf",
            remedy:
                "assess it with `ringbridge convert \(Shell.word(path)) --release RELEASE --output DIR`, "
                + "or its cluster with `ringbridge upgrade plan`"
        )
    }
}
