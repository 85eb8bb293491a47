import Configuration
import PacemakerPreflight
import RelayConfiguration
import Reporting

/// The inputs of the preflight checks: the current ring, the target ring, and the software above them. Each file is
/// read only once, so it may be a pipe; checks and rehearsals never reread it.
public struct PreflightInput: Sendable {
    /// The two files, and the relay's objections to them.
    let files: RelayFiles
    /// The nodes of the old file by id, with the names that Pacemaker knows them by where the file has none.
    package let nodes: [CorosyncConf.Node]
    /// The relay's settings from the two files; nil if it would not start with them.
    public let relay: RelaySettings?
    /// Nil if no CIB can be read.
    var pacemaker: PacemakerCIB?
    /// The Pacemaker of upgraded nodes, as far as it is known.
    public var pacemakerTarget = PacemakerTarget()
    /// The `--release` of `check`.
    package var release: String?
    /// False if the administrator says that the cluster has none.
    package var hasPacemaker = true
    /// The refusal, if the old nodes run corosync 1.
    let corosync1: ConfigurationError?
    let ring: OldRing
    /// What replaces the relay's checks if the old nodes already use knet.
    let knet: (check: RollingCheck, newFile: Finding)?
    /// The node that is to be upgraded first, by name.
    package let first: String?
    /// The ids of all nodes, if `ringbridge upgrade plan` has decided their order.
    package var order: [UInt32] = []
    /// Whether the key files were read; a rehearsal runs without them.
    let readsKeys: Bool

    /// The corosync.conf of the old nodes. Its values are complete unless `ringFailures` reports otherwise.
    package var old: CorosyncConf { files.old }
    /// The corosync.conf of upgraded nodes.
    package var new: CorosyncConf { files.new }

    /// Reads the two files and the key files that they name. `first` is the node that is to be upgraded
    /// first, by default the one with the highest id. Throws if the syntax of a file is broken.
    public init(old: String, new: String, pacemaker: PacemakerCIB?, first: String? = nil) throws(ConfigurationError) {
        try self.init(old: old, new: new, pacemaker: pacemaker, first: first, isRehearsal: false)
    }

    /// With `isRehearsal`, no key is read and no name is resolved. `corosync` overrides what the files show of the old
    /// nodes.
    package init(
        old: String,
        new: String,
        pacemaker: PacemakerCIB?,
        first: String?,
        isRehearsal: Bool,
        corosync: CorosyncMajor? = nil
    ) throws(ConfigurationError) {
        var inputs = try RelayInputs(old: old, new: new)
        let ring = try OldRing((inputs.old.text, old), cib: pacemaker, stated: corosync)
        self.ring = ring
        let rolling = ring.usesKnet ? try RollingCheck(ring, cib: pacemaker, first: first) : nil
        knet = rolling.map { ($0, $0.finding(onNewFile: inputs.new.text, path: new)) }
        let files = try RelayFiles(&inputs, isRehearsal: isRehearsal)
        let nodes = files.old.nodes(namedBy: pacemaker).sorted { $0.id < $1.id }
        if let first, !nodes.contains(where: { $0.pacemakerName == first }) {
            let remedy = "pass --first with a name that `crm_node -l` shows, and --cib if the nodelist has no names"
            throw ConfigurationError(files.old.file, "has no node named \(first)", remedy: remedy)
        }
        self.files = files
        self.nodes = nodes
        self.first = first
        readsKeys = !isRehearsal
        let refusal = Corosync1.refusal(of: files.old, cib: pacemaker)
        corosync1 = refusal
        let isRefused = refusal != nil || ring.usesKnet
        relay = (try? files.settings()).flatMap { $0.difference == nil && !isRefused ? $0 : nil }
        self.pacemaker = pacemaker
    }

    /// Why the nodes of the two files cannot be one ring; never empty if `relay` is nil.
    package var ringFailures: [Finding] {
        if let refusal = corosync1 ?? ring.refusal {
            return [refusal.finding.about(RelayFiles.Subject.oldRing.rawValue)]
        }
        return (ring.misreadDefaults + results(of: UpgradeCheck.ringChecks)).filter { $0.severity == .critical }
    }
}
