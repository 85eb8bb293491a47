import Configuration
import FoundationEssentials
import HostRuntime

/// The record that the guard has killed the cluster stack during this boot, and what the operator may do next
/// (docs/formats.md#the-record-of-the-guards-action).
///
/// It is a file of its own, written by the guard alone, because the relay may be dead, hung or of an earlier version.
public struct GuardAction: Codable, Sendable, Equatable {
    /// A process that the guard killed.
    public struct Process: Codable, Sendable, Hashable {
        public var id: Int32
        public var name: String
    }

    /// An error of a status request on a node where the guard has acted.
    public struct Failure: Error, CustomStringConvertible {
        public let description: String
    }

    /// Seconds since 1970.
    public var time: Double
    public var killed: [Process]
    /// Which of `SBD` and `DLM` were active on this node. Nil if the record cannot be read.
    public var active: [String]?

    /// What to do on a node that may still write to shared storage. Starting the stack makes SBD healthy again and stopping it disarms the
    /// watchdog: either way the node survives while the others count it as fenced.
    static let fencingRemedy =
        "start nothing and stop nothing on this node; fence it from another node, or power-cycle it; never run `reboot`, which stops sbd cleanly"

    /// Whether only a reset of the node is safe.
    public var needsFencing: Bool { active != [] }

    var remedy: String {
        needsFencing
            ? Self.fencingRemedy
            : "if the cluster uses fencing, wait until this node is fenced; otherwise make sure that the relay runs, then start corosync and Pacemaker"
    }

    /// The remedy with its reason.
    var advice: String {
        guard let active else { return "SBD or the DLM may be active: \(remedy)" }
        return "\(active.isEmpty ? "no SBD or DLM was active" : "\(active.joined(separator: " and ")) active"): \(remedy)".visible
    }

    /// What happened and what to do, in one line.
    public var notice: String { "the guard killed the cluster stack because the relay stopped responding; \(advice)" }

    /// The error to report when a status request fails for `cause`.
    public func failure(_ cause: String) -> Failure { Failure(description: "\(notice) (\(cause))") }
}

extension GuardAction {
    private static func file(in folder: String) -> URL { URL(filePath: "\(folder)/guard-action.json") }

    /// The record beside the relay's status socket, by default that of this host. Nil if the guard has not acted.
    public static func recorded(beside socket: String? = nil) -> GuardAction? {
        let file = file(in: ConfigurationPath.folder(of: socket ?? RelaySettings.statusSocket))
        do {
            return try JSONDecoder().decode(GuardAction.self, from: Data(contentsOf: file))
        } catch {
            guard FileManager.default.fileExists(atPath: file.path) else { return nil }
            return GuardAction(time: Double(WallClock.now()) / 1e9, killed: [], active: nil)
        }
    }

    /// Replaces the record of this host.
    func record() throws {
        let encoder = JSONEncoder()
        encoder.outputFormatting = .sortedKeys
        try encoder.encode(self).write(to: Self.file(in: RuntimeFolder.ofThisBoot), options: .atomic)
    }

    /// Removes the record of this host.
    static func clear() throws { try FileManager.default.removeItem(at: file(in: RuntimeFolder.ofThisBoot)) }
}
