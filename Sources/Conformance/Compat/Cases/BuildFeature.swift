/// Something that only some builds can be asked to do. If one build of a pair has it, that build sends, and the run
/// shows what the other makes of the messages.
enum BuildFeature: Sendable {
    case keyChange, cancelWait, quorumDevice, partialMessages

    /// The first release of corosync in which a case can use it.
    var release: [Int] {
        switch self {
        case .keyChange: [3, 1]
        case .cancelWait: [2, 3, 4]
        // A vote needs the whole ring id, which an earlier corosync-quorumtool does not print.
        case .quorumDevice: [2, 4]
        case .partialMessages: [2, 3, 5]
        }
    }

    func isOffered(by build: Build) -> Bool {
        build.kind == .ours ? self == .partialMessages : build.isAtLeast(release)
    }

    /// The rule of the upgrade if the other build cannot follow.
    var rule: String {
        let action =
            switch self {
            case .keyChange: "change the key"
            case .cancelWait: "cancel wait_for_all"
            case .quorumDevice: "use a quorum device"
            case .partialMessages: "send CPG messages of more than 1 MB"
            }
        return "do not \(action) while the cluster is mixed"
    }
}
