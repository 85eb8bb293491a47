import Configuration
import FoundationEssentials
import Glibc
import HostRuntime

/// Where Pacemaker keeps its CIB on disk, on an upgraded node that is about to start it.
///
/// An upgraded node that was alone for a moment, as its own DC, has a CIB that older Pacemakers do not take. When it joins them with it, both
/// begin anew for ever and nothing is managed any more. Without its files it gets the CIB from the DC.
public struct CIBFolder {
    /// Its path.
    public let path: String

    /// The folder at `path`.
    public init(path: String) {
        self.path = path
    }

    /// What became of the files.
    public enum Outcome: Equatable {
        /// They are in this folder.
        case moved(to: String)
        /// They stay: there are no old nodes, no relay, or no files.
        case kept
        /// They stay, because no old node came into the ring: they may be the only ones.
        case keptWithoutOldNodes
    }

    /// What may be done with the files.
    enum Decision: Equatable {
        /// An old node is there: it has the CIB.
        case moveAway
        /// There are no old nodes, or the upgrade has ended.
        case keep
        /// It is not known yet who is in the ring.
        case wait
    }

    static func decide(_ status: RelayStatus) -> Decision {
        guard status.progress == "mixed" else { return .keep }
        // Without old nodes in the ring this CIB may be the only one. Of a ring that is older than the relay it knows at least who is heard.
        if status.nodes.contains(where: { $0.standing == "old" && $0.isMember != false }) { return .moveAway }
        return .wait
    }

    /// Moves the files away if the relay at `socket` has an old node in its ring. Without a relay, and when no old node comes within
    /// `patience` seconds, they stay.
    public func setAside(socket: String?, patience: Int) throws -> Outcome {
        let socket = socket ?? RelaySettings.statusSocket
        for _ in 0...(patience * 2) {
            guard let answer = try? StatusEndpoint.ask(socket), let status = RelayStatusClient.read(answer) else { return .kept }
            switch Self.decide(status) {
            case .keep: return .kept
            case .moveAway: return try moveAway().map { .moved(to: $0) } ?? .kept
            case .wait: usleep(500_000)
            }
        }
        return .keptWithoutOldNodes
    }

    /// Moves the files into a new folder beside this one, with the same owner and mode. The folder itself stays: it cannot be renamed where it is
    /// a mount point or part of an image.
    func moveAway() throws -> String? {
        var found = stat()
        guard stat(path, &found) == 0 else { return nil }
        let files = try FileManager.default.contentsOfDirectory(atPath: path).filter { $0 != "lost+found" }
        guard !files.isEmpty else { return nil }
        let folder = String(path.dropLast(path.reversed().prefix { $0 == "/" }.count))
        var number = WallClock.now() / 1_000_000_000
        while mkdir("\(folder).\(number)", 0o700) != 0 {
            guard errno == EEXIST else { throw SystemCallError("make a folder beside \(path)", code: errno) }
            number += 1
        }
        let target = "\(folder).\(number)"
        guard chown(target, found.st_uid, found.st_gid) == 0, chmod(target, found.st_mode & 0o7777) == 0 else {
            throw SystemCallError("give \(target) the owner and mode of \(path)", code: errno)
        }
        // cib.xml last: where it is missing, Pacemaker takes one of the older copies beside it.
        for file in files.filter({ $0 != "cib.xml" }) + files.filter({ $0 == "cib.xml" }) {
            try FileManager.default.moveItem(atPath: "\(path)/\(file)", toPath: "\(target)/\(file)")
        }
        return target
    }
}
