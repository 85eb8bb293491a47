import Glibc
import LinuxRuntime
import Reporting

/// The record that the guard has failed this node, with the operator's next step
/// (docs/reference/formats.md#the-record-of-the-guards-action).
///
/// It is a separate file, written only by the guard, because the relay may be dead or hung.
public struct GuardAction: Codable, Sendable, Equatable {
    /// A process that the guard killed.
    public struct Process: Codable, Sendable, Hashable {
        public var id: Int32
        public var name: String

        package init(id: Int32, name: String) {
            self.id = id
            self.name = name
        }
    }

    /// Seconds since 1970.
    public var time: Double
    public var killed: [Process]
    /// Which of `SBD` and `DLM` were active on this node. Nil if the record cannot be read.
    public var active: [String]?
    /// Whether only a reset of the node is safe. Readers derive it from the latch file.
    public var needsFencing: Bool

    package init(time: Double, killed: [Process], active: [String]?, needsFencing: Bool = false) {
        self.time = time
        self.killed = killed
        self.active = active
        self.needsFencing = needsFencing
    }

    /// The remedy for a node that may still write to shared storage. Starting the stack makes SBD healthy again, and
    /// stopping it disarms the watchdog: either way the node survives while its peers count it as fenced.
    package static let fencingRemedy =
        """
        start nothing and stop nothing on this node; fence it from another node, or power-cycle it; \
        never run `reboot`, which stops sbd cleanly
        """

    package var remedy: String {
        if needsFencing { return Self.fencingRemedy }
        return active == []
            ? """
            if the cluster uses fencing, wait until this node is fenced; otherwise make sure that the relay runs, \
            then start corosync and Pacemaker
            """
            : """
            wait until the other nodes have recovered and report this node as fenced, \
            then start corosync and Pacemaker
            """
    }

    /// The remedy with its reason.
    package var advice: String {
        guard let active else { return "SBD or the DLM may be active: \(remedy)" }
        guard !active.isEmpty else { return "no SBD or DLM was active: \(remedy)" }
        return
            """
            \(active.joined(separator: " and ")) active\(needsFencing ? "" : ", so the node had to be reset"): \
            \(remedy)
            """
            .visible
    }

    /// The event and the remedy in one line.
    public var notice: String {
        "the guard killed corosync because the relay failed and could not be replaced; \(advice)"
    }
}

extension GuardAction {
    private static let name = "guard-action.json"

    /// While this file exists, corosync must not run. A boot removes it, and so can an administrator.
    package static func latch(in directory: String = RuntimeDirectory.ofThisBoot) -> String {
        "\(directory)/fence-required"
    }

    /// The record next to the relay's status socket, by default this host's, including a record from before a reset.
    /// Nil if the guard has not acted.
    public static func recorded(beside socket: String? = nil) -> GuardAction? {
        let directory = FilePaths.directory(of: socket ?? RelayPaths.statusSocket)
        let paths = ([directory] + (directory == RuntimeDirectory.ofThisBoot ? [RuntimeDirectory.persistent] : [])).map
        { "\($0)/\(name)" }
        let path = paths.first { access($0, F_OK) == 0 }
        let isLatched = access(latch(in: directory), F_OK) == 0
        guard path != nil || isLatched else { return nil }
        let read = path.flatMap { try? SmallFile.read($0) }.flatMap { try? JSON.read(GuardAction.self, from: $0) }
        var action = read ?? GuardAction(time: Double(WallClock.now()) / 1e9, killed: [], active: nil)
        action.needsFencing = isLatched
        return action
    }

    /// Replaces the record of this boot, or the one on disk.
    package func record(onDisk: Bool) throws {
        let directory = onDisk ? RuntimeDirectory.persistent : RuntimeDirectory.ofThisBoot
        try SmallFile.replace("\(directory)/\(Self.name)", with: Array(try JSON.line(self).utf8), isDurable: onDisk)
    }

    /// Removes the records of this host.
    package static func clear() {
        for directory in [RuntimeDirectory.ofThisBoot, RuntimeDirectory.persistent] { unlink("\(directory)/\(name)") }
    }
}
