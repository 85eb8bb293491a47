import ArgumentParser
import Glibc
import Preflight
import PreflightKit

/// The file of `--html`.
enum PageFile {
    private static let beginning = "<!DOCTYPE html>"

    /// Refuses an existing file unless it is empty or HTML, so that `--html a.pcap b.pcap` cannot destroy a capture.
    static func check(_ path: String) throws {
        let file = open(path, O_RDONLY | O_CLOEXEC)
        guard file >= 0 else { return }
        defer { close(file) }
        var bytes = [UInt8](repeating: 0, count: beginning.utf8.count)
        guard read(file, &bytes, bytes.count) > 0, !bytes.elementsEqual(beginning.utf8) else { return }
        throw ValidationError(
            "--html \(path): the file exists and is not an HTML page, so it is not overwritten; name another file"
        )
    }

    /// Writes `page`, which may replace another one.
    static func write(_ page: String, to path: String, isPrivate: Bool) throws {
        try NewFile.write(page, to: path, replaces: true, isPrivate: isPrivate)
    }
}
