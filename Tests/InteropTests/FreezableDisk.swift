import Foundation
import LaboratorySupport

/// A file system of its own that can be frozen, as backups of virtual machines do it.
final class FreezableDisk: Sendable {
    /// Whether this machine mounts images, which many containers may not.
    static let isPossible: Bool = {
        let folder = FileManager.default.temporaryDirectory.path + "/ringbridge-disk-\(getpid())"
        defer { try? FileManager.default.removeItem(atPath: folder) }
        return (try? FreezableDisk(in: folder)) != nil
    }()

    /// Where it is mounted.
    let path: String

    /// Makes one in `folder`.
    init(in folder: String) throws {
        path = folder + "/disk"
        let image = folder + "/disk.img"
        try FileManager.default.createDirectory(atPath: path, withIntermediateDirectories: true)
        try run(["truncate", "-s", "256M", image])
        try run(["mkfs.ext4", "-q", image])
        try run(["mount", "-o", "loop", image, path])
    }

    deinit {
        _ = try? run(["umount", "-l", path], mayFail: true)
    }

    /// Whoever writes to it waits for `seconds`. One process does both, so that it thaws whatever becomes of the test.
    func freeze(for seconds: Int) throws {
        try run(["sh", "-c", "fsfreeze -f \"$0\" && sleep \(seconds); fsfreeze -u \"$0\"", path])
    }
}
