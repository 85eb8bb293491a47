import DaemonQueries
import EngineKit
import Glibc
import LinuxRuntime
import RelayStatusAPI
import UpgradeModel

/// Pacemaker's CIB directory on an upgraded node that is about to start Pacemaker.
///
/// An upgraded node that was briefly its own DC has a CIB that older Pacemakers reject. If it joins them with that CIB,
/// both sides retry the join forever, and no resource is managed. Without its files, the node gets the CIB from the DC.
public struct CIBDirectory {
    package static let standardPath = "/var/lib/pacemaker/cib"

    public let path: String

    public init(path: String) {
        self.path = path
    }

    public enum Outcome: Equatable {
        /// The files were moved to this directory.
        case moved(to: String)
        /// The files stay: there are no old nodes, no relay, or no files.
        case kept
        /// The files stay for this reason, because they may be the only copy.
        case keptAsOnlyCopy(reason: String)
    }

    /// Moves the files away if an old node's Pacemaker is in corosync's process groups now or within `timeout` seconds.
    /// Otherwise, or without a relay at `socket`, they stay.
    public func setAside(socket: String?, timeout: Int) throws -> Outcome {
        try setAside(socket: socket, timeout: timeout) { () throws(ClusterTool.Failure) in
            try DaemonQuery(until: MonotonicClock.now() + .seconds(3)).pacemakerGroups()
        }
    }

    func setAside(socket: String?, timeout: Int, listGroups: () throws(ClusterTool.Failure) -> PacemakerGroups) throws
        -> Outcome
    {
        let deadline = MonotonicClock.now() + .seconds(Int64(min(timeout, 86_400)))
        while true {
            guard let status = RelayStatus.ask(socket), status.progress == .mixed,
                status.nodes.contains(where: { $0.standing != .upgraded })
            else { return .kept }
            var reason = "Pacemaker does not run on any old node in the ring"
            do {
                // A member whose relay is not heard may be old. If it is not, its Pacemaker still has the CIB.
                let holders = try listGroups().nodesWithCIB
                if status.nodes.contains(where: { $0.standing != .upgraded && holders.contains($0.id) }) { break }
            } catch {
                reason = "it is unknown whether Pacemaker runs on an old node (\(error))"
            }
            guard MonotonicClock.now() < deadline else { return .keptAsOnlyCopy(reason: reason) }
            usleep(500_000)
        }
        return try moveAway().map { .moved(to: $0) } ?? .kept
    }

    /// Moves the files into a new sibling directory with the same owner and mode. The directory itself stays, because
    /// it cannot be renamed if it is a mount point or part of an image.
    package func moveAway() throws(SystemCallError) -> String? {
        let trimmed = String(path.dropLast(path.reversed().prefix { $0 == "/" }.count))
        guard let name = trimmed.split(separator: "/").last.map(String.init),
            let parent = try TrustedDirectory.open(FilePaths.directory(of: trimmed)),
            let directory = try TrustedDirectory.open(name, from: parent)
        else { return nil }
        let files = try directory.names().filter { $0 != "lost+found" }
        guard !files.isEmpty else { return nil }
        var number = WallClock.now() / 1_000_000_000
        while true {
            guard let target = try parent.create("\(name).\(number)", like: directory) else {
                number += 1
                continue
            }
            // Move cib.xml last: if it is missing, Pacemaker falls back to an older copy in the same directory.
            for file in files.filter({ $0 != "cib.xml" }) + files.filter({ $0 == "cib.xml" }) {
                try directory.move(file, to: target)
            }
            return "\(trimmed).\(number)"
        }
    }
}
