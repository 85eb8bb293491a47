import Glibc
import UpgradeDriver

/// The file that a running hook writes to.
struct HookLog {
    /// Enough for the list of a release's packages, which a hook prints last.
    static let resultBytes = 8 << 20
    private static let progressBytes = 8 << 10

    let path: String

    var output: HookOutput { HookOutput(tail(Self.resultBytes)) }
    var latestLine: String? { HookOutput(tail(Self.progressBytes)).latestLine }

    /// Empty if it cannot be read.
    private func tail(_ limit: Int) -> String {
        let number = open(path, O_RDONLY | O_CLOEXEC)
        guard number >= 0 else { return "" }
        defer { close(number) }
        let size = max(0, Int(lseek(number, 0, SEEK_END)))
        var bytes = [UInt8](repeating: 0, count: min(size, limit))
        let count = pread(number, &bytes, bytes.count, off_t(size - bytes.count))
        return String(decoding: bytes.prefix(max(0, count)), as: UTF8.self)
    }
}
