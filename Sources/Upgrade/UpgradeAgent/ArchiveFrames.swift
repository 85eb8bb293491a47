import UpgradeDriver

/// Reads the output of old_archive.py: a tar archive in pieces, and then its summary.
package struct ArchiveFrames {
    private enum Kind: UInt8 { case data, summary }

    private static let headerSize = 4

    private var header: [UInt8] = []
    /// Of the current frame's content.
    private var remaining = 0
    private var kind = Kind.data
    private var text: [UInt8] = []

    package init() {}

    /// Nil until all of it has arrived.
    package var summary: [UInt8]? { kind == .summary && remaining == 0 ? text : nil }

    /// Passes the archive's part of `bytes` to `data`.
    package mutating func read(_ bytes: [UInt8], data: (ArraySlice<UInt8>) throws -> Void) throws {
        var rest = bytes[...]
        while let byte = rest.first {
            if remaining > 0 {
                let content = rest.prefix(remaining)
                if kind == .data { try data(content) } else { text += content }
                remaining -= content.count
                rest = rest.dropFirst(content.count)
                continue
            }
            // A logout script may print anything.
            guard kind == .data else { return }
            header.append(byte)
            rest = rest.dropFirst()
            guard header.count == Self.headerSize else { continue }
            guard let next = Kind(rawValue: header[0]) else {
                throw DriverFinding(
                    .stepFailed,
                    "other output is mixed into the archive: check the user's login scripts"
                )
            }
            kind = next
            remaining = header.dropFirst().reduce(0) { $0 << 8 | Int($1) }
            header = []
        }
    }
}
