import ArgumentParser
import Foundation
import UpgradePreparation

/// The file of `--html`.
enum PageFile {
    private static let beginning = "<!DOCTYPE html>"

    /// Refuses a file that is there already and is neither empty nor a page: `--html a.pcap b.pcap` is not to cost a recording.
    static func check(_ path: String) throws {
        guard let file = FileHandle(forReadingAtPath: path) else { return }
        defer { try? file.close() }
        let bytes = (try? file.read(upToCount: beginning.utf8.count)) ?? Data()
        guard !bytes.isEmpty, bytes != Data(beginning.utf8) else { return }
        throw ValidationError("--html \(path): this file is there already and is no page; the page would replace it. Name another file")
    }

    /// Writes `page`, which may replace another one.
    static func write(_ page: String, to path: String) throws { try NewFile.write(page, to: path, replaces: true) }
}
