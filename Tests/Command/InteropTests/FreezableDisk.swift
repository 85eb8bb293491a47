import Foundation
import LaboratorySupport

/// A separate file system that can be frozen, as during the backup of a virtual machine.
final class FreezableDisk: Sendable {
    /// Whether this machine mounts images, which many containers may not.
    static let isPossible: Bool = {
        let folder = FileManager.default.temporaryDirectory.path + "/ringbridge-disk-\(getpid())"
        defer { try? FileManager.default.removeItem(atPath: folder) }
        return (try? FreezableDisk(in: folder)) != nil
    }()

    /// Where it is mounted.
    let path: String

    /// Creates the file system in `folder`.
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

    /// Blocks all writers for `seconds`. One process both freezes and thaws, so that the file system thaws even if the
    /// test dies.
    func freeze(for seconds: Int) throws {
        try run(["sh", "-c", "fsfreeze -f \"$0\" && sleep \(seconds); fsfreeze -u \"$0\"", path])
    }
}
