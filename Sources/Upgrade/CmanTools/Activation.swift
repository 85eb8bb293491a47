/// One node's part in putting a new cluster.conf into effect. The driver's `Publication` has the order.
///
/// rgmanager notices a new version within 10 s, and must not be hurried with `reload`. If it is already loading the
/// file, that signal breaks off a query to ccsd, which is not repeated (ccs/lib/libccs.c:266@ccs4).
package enum Activation: Codable, Sendable {
    /// RHEL 6 makes every member read its own disk.
    case reload
    /// `ccs_tool update`, which needs quorum, and a ccsd on every member.
    case update(version: Int)
    /// Stops ccsd and writes the file. A timer starts ccsd again if the driver does not.
    case suspend(ClusterConfRevision, CmanGeneration)
    case resume(CmanGeneration)
    /// Tells cman the version. The kernel takes any, and RHEL 5 asks its ccsd again.
    case announce(version: Int)
    /// ccsd rewrites the file in its own format, and does not flush it, so this writes it again.
    case conclude(ClusterConfRevision)
    /// All of it on the only kernel, whose ccsd has no peer to take an old copy from.
    case restartAlone(ClusterConfRevision)

    /// For how many seconds ccsd stays stopped without the driver. fenced waits for it meanwhile.
    package static let longestGap = 20

    func command(content: [UInt8]) -> ShellCommand {
        switch self {
        case .reload: return ShellCommand("cman_tool version -r -S")
        case .update(let version):
            // Only the later versions of ccs_tool tell cman (ccs/ccs_tool/update.c:373@cluster2).
            return ShellCommand(all: [ShellCommand("ccs_tool update \(ClusterConfRevision.path)"), announcing(version)])
        case .suspend(let revision, let generation):
            let work = ShellCommand(all: [CCSD.stop(generation), ShellCommand(writing: content, of: revision)])
            let text = "\(work.text), and start ccsd after \(Self.longestGap) s at the latest"
            let timer = ShellCommand(.cmanChanges, ["set_timer", "\(Self.longestGap)", generation.rawValue], text: "")
            return ShellCommand(all: [timer, work], text: text)
        case .resume(let generation): return CCSD.start(generation)
        case .announce(let version): return announcing(version)
        case .conclude(let revision):
            let work = ShellCommand(writing: content, of: revision)
            return ShellCommand(all: [ShellCommand(.cmanChanges, ["cancel_timer"], text: ""), work], text: work.text)
        case .restartAlone(let revision):
            // The announcement follows at once: a node that rebooted in between would reject the proxies.
            return ShellCommand(all: [
                ShellCommand(writing: content, of: revision), announcing(revision.version), CCSD.stop(.kernel),
                CCSD.start(.kernel),
            ])
        }
    }

    private func announcing(_ version: Int) -> ShellCommand {
        ShellCommand(.cmanChanges, ["announce_version", "\(version)"], text: "cman_tool version -r \(version)")
    }
}
