import Glibc

/// Folders that bridge and members keep their files in.
package enum RuntimeFolder {
    /// The folder that systemd has for the state of the service that this process is (`StateDirectory=`, systemd.exec(5)); corosync keeps
    /// its ring's number there, too (docs/protocol/totem-ring.md#ring-number). Nil for any other process.
    package static var ofService: String? {
        // Of several, with colons between them, the first.
        getenv("STATE_DIRECTORY").flatMap { String(cString: $0).split(separator: ":").first }.map(String.init)
    }

    /// The folder for sockets and signs of life: that which systemd has for the service that this process is (`RuntimeDirectory=`), or
    /// `/run/ringbridge`.
    package static var ofThisBoot: String {
        getenv("RUNTIME_DIRECTORY").flatMap { String(cString: $0).split(separator: ":").first }.map(String.init) ?? standard
    }

    /// The directory for what must survive a boot: that of the service, or `/var/lib/ringbridge`. A process that was given only a runtime
    /// directory of its own keeps everything there.
    package static var persistent: String { ofService ?? (ofThisBoot == standard ? "/var/lib/ringbridge" : ofThisBoot) }

    private static let standard = "/run/ringbridge"

    /// Makes the folder that the file `path` is to be in, with mode 0700, when it is not there; its parent must exist.
    package static func make(containing path: String) throws(SystemCallError) {
        let folder = FilePaths.folder(of: path)
        if mkdir(folder, 0o700) != 0, errno != EEXIST { throw SystemCallError("create the directory \(folder)", code: errno) }
    }
}
