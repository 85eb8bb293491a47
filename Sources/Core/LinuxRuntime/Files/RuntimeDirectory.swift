import Glibc

/// The directories in which the bridge and the members keep their files.
package enum RuntimeDirectory {
    /// The state directory of this process's systemd service (`StateDirectory=`, systemd.exec(5)); nil outside such a
    /// service. corosync also keeps its ring sequence number in its state directory
    /// (docs/protocol/totem-ring.md#ring-id-file).
    package static var ofService: String? {
        // The variable may list several directories, separated by colons.
        getenv("STATE_DIRECTORY").flatMap { String(cString: $0).split(separator: ":").first }.map(String.init)
    }

    /// The directory for sockets and heartbeat files: the runtime directory of this process's systemd service
    /// (`RuntimeDirectory=`), or `/run/ringbridge`.
    package static var ofThisBoot: String {
        getenv("RUNTIME_DIRECTORY").flatMap { String(cString: $0).split(separator: ":").first }.map(String.init)
            ?? standard
    }

    /// The directory for files that must survive a reboot: the service's state directory, or `/var/lib/ringbridge`. A
    /// process that was given only its own runtime directory keeps everything there.
    package static var persistent: String { ofService ?? (ofThisBoot == standard ? "/var/lib/ringbridge" : ofThisBoot) }

    private static let standard = "/run/ringbridge"

    /// Creates the directory of the file `path` with mode 0700 if it is missing. Its parent must exist.
    package static func make(containing path: String) throws(SystemCallError) {
        let directory = FilePaths.directory(of: path)
        if mkdir(directory, 0o700) != 0, errno != EEXIST {
            throw SystemCallError("create the directory \(directory)", code: errno)
        }
    }
}
