import EngineKit

/// The fail list of a processor that shares its host and its link with others, as the proxies of a bridge do.
///
/// Members believe each other's fail lists, but such a processor cannot tell a dead member from a fault of the shared
/// link. It therefore lists a native processor, one with a link of its own, only after another native has done so. On
/// its own evidence it lists all natives or none. The natives then form a ring without it, and lose none of their own.
extension TotemNode {
    /// Whether this processor shares its link, and `node` does not.
    func isNative(_ node: UInt32) -> Bool { companions.map { !$0.contains(node) } ?? false }

    /// The natives that would be in the next ring.
    private var nativeCandidates: NodeList { NodeList(gathering.candidates.nodes.filter(isNative)) }

    /// Records the processors that natives consider failed. A companion's list counts as a native's, unless it names
    /// all natives. So does its LEAVE, which can arrive after the host has forgotten that it was a companion.
    mutating func noteAccusations(in join: ReceivedJoin) {
        guard companions != nil, !join.failed.contains(nodeID), !gathering.failed.contains(join.sender),
            join.processors.subtracting(join.failed).nodes.contains(where: isNative)
        else { return }
        gathering.accused.merge(join.failed)
    }

    /// Answers natives that list this processor in kind, once another native lists them or no other native is left.
    mutating func failAccusers() {
        guard !gathering.accusers.isEmpty else { return }
        let isUnanimous = nativeCandidates.isSubset(of: gathering.accusers)
        gathering.failed.merge(gathering.accusers.nodes.filter { isUnanimous || gathering.accused.contains($0) })
    }

    /// Whether to extend the consensus timeout, once, so that a native that is heard can list those that are not.
    mutating func awaitsAccusation() -> Bool {
        guard companions != nil, !gathering.hasAwaitedAccusation else { return false }
        let natives = nativeCandidates
        let silent = natives.subtracting(gathering.consensus)
        gathering.hasAwaitedAccusation = silent.count < natives.count && !silent.isSubset(of: gathering.accused)
        return gathering.hasAwaitedAccusation
    }

    /// Extends the fail list to all natives if it names one that no native has listed. Call it before a new JOIN.
    mutating func failAllNativesOrNone() {
        guard let companions else { return }
        gathering.hasAwaitedAccusation = false
        // A companion that has failed stays explained after the host has forgotten it.
        gathering.accused.merge(gathering.failed.nodes.filter(companions.contains))
        if !gathering.failed.isSubset(of: gathering.accused) { gathering.failed.merge(nativeCandidates) }
    }
}
