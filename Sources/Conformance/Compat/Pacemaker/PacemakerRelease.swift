/// The Pacemaker of a build.
struct PacemakerRelease: Sendable, Hashable, CustomStringConvertible {
    let version: String
    private let featureSet: String

    /// Reads the output of `pacemakerd --features`.
    init?(features lines: [String]) {
        let text = lines.joined(separator: " ")
        guard let version = text.firstMatch(of: /Pacemaker ([0-9][0-9A-Za-z._-]*)/)?.1,
            let featureSet = text.firstMatch(of: /Supporting v([0-9.]+)/)?.1
        else { return nil }
        self.version = String(version)
        self.featureSet = String(featureSet)
    }

    var description: String { "Pacemaker \(version), feature set \(featureSet)" }

    private var numbers: [Int] { featureSet.split(separator: ".").map { Int($0) ?? 0 } }

    func isOlder(than other: PacemakerRelease) -> Bool { numbers.lexicographicallyPrecedes(other.numbers) }

    /// Whether the logs show the documented refusal of an older feature set by a newer DC ("Rolling (node by
    /// node)" in Pacemaker Administration). The refusal of any other node is a defect.
    func isLockedOut(by dc: PacemakerRelease, log: [String]) -> Bool {
        isOlder(than: dc) && log.contains { $0.contains("is incompatible with") && $0.contains("feature set") }
    }
}
