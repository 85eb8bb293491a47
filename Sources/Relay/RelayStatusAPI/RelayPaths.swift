import LinuxRuntime

/// The files through which the relay, the guard and the commands of one host find each other.
package enum RelayPaths {
    package static var heartbeat: String { "\(RuntimeDirectory.ofThisBoot)/relay.beat" }
    package static func heartbeat(beside socket: String?) -> String {
        socket.map { "\(FilePaths.directory(of: $0))/relay.beat" } ?? heartbeat
    }
    package static var statusSocket: String { "\(RuntimeDirectory.ofThisBoot)/relay.sock" }
}
