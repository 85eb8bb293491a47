import FoundationEssentials
import LinuxRuntime
import Reporting
import RingRelay

/// The record that an upgrade has been committed or reopened (docs/internals/process-formats.md#the-completion-record).
///
/// One copy is on disk. Another is in `/run`, where the relay can write it without waiting, and even if the disk is
/// full.
package struct CompletionRecord: Codable, Equatable {
    /// Identifies the pair of files of one upgrade. Timeouts, `netmtu` and single nodes may change afterwards.
    package struct Upgrade: Codable, Equatable {
        var cluster: String?
        /// Transport and port; `old` is nil if that file is gone.
        var old: String?
        var new: String
        /// `ring0_addr` of the nodes.
        var nodes: [String]

        package init(cluster: String?, old: String?, new: String, nodes: [String]) {
            self.cluster = cluster
            self.old = old
            self.new = new
            self.nodes = nodes
        }

        package func isSame(as other: Upgrade) -> Bool {
            let oldMatches = old == nil || other.old == nil || old == other.old
            let sharesNode = nodes.contains(where: other.nodes.contains)
            return cluster == other.cluster && new == other.new && oldMatches && sharesNode
        }
    }

    package enum Copy: CaseIterable {
        case onDisk
        case ofThisBoot

        var path: String {
            "\(self == .onDisk ? RuntimeDirectory.persistent : RuntimeDirectory.ofThisBoot)/completion.json"
        }
    }

    /// A record that exists but cannot be used.
    package struct Damage: Error, CustomStringConvertible {
        package let description: String
    }

    private(set) var version = 1
    package var upgrade: Upgrade
    private var round: UInt32
    private var phase: String

    package init(_ completion: RelayCompletion, of upgrade: Upgrade) {
        self.upgrade = upgrade
        round = completion.round
        phase = "\(completion.phase)"
    }

    private var knownPhase: RelayCompletion.Phase? { RelayCompletion.Phase.allCases.first { "\($0)" == phase } }

    package var completion: RelayCompletion { RelayCompletion(round: round, phase: knownPhase ?? .open) }

    /// Nil if there is no such file.
    package static func read(_ copy: Copy) throws(Damage) -> CompletionRecord? {
        guard FileManager.default.fileExists(atPath: copy.path) else { return nil }
        let record = (try? SmallFile.read(copy.path)).flatMap { try? JSON.read(CompletionRecord.self, from: $0) }
        guard let record, record.version == 1, record.knownPhase != nil else {
            throw Damage(
                description:
                    """
                    \(copy.path) cannot be read as a completion record; if every node is upgraded, \
                    copy it from another node, and otherwise remove it
                    """
            )
        }
        return record
    }

    /// The later of the two copies that belongs to `upgrade`, or to any upgrade.
    package static func latest(of upgrade: Upgrade?) throws(Damage) -> CompletionRecord? {
        let records = [try read(.onDisk), try read(.ofThisBoot)].compactMap(\.self)
        return records.filter { upgrade?.isSame(as: $0.upgrade) ?? true }.max { $0.completion < $1.completion }
    }

    package func write(_ copy: Copy) throws {
        try SmallFile.replace(copy.path, with: Array(try JSON.line(self).utf8), isDurable: copy == .onDisk)
    }
}
