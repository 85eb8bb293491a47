import EngineKit
import TotemWire

/// What a processor that stands in for a node has to know of the others, besides what a program would be told. Each is announced in its place in
/// the order by `CmanOnTotemEvent.unheard` of port 0, cman's own.
package enum CmanSighting: Sendable, Hashable {
    /// An administrator on node `by` has told everybody to expect so many votes.
    case expectedVotes(UInt32, by: UInt32)
    /// What a program of `node` says at a barrier.
    case barrier(String, CmanOnTotemBarrier.Operation, node: UInt32)
    /// Node `by` tells this processor to exit, and why, as far as it says so.
    case killed(CmanOnTotemKill.Reason?, by: UInt32)
}

/// Sightings that wait to be taken, oldest first.
struct CmanSightings: Sendable {
    /// Whether anybody takes them.
    let areWanted: Bool
    private var waiting: [CmanSighting] = []

    init(areWanted: Bool) { self.areWanted = areWanted }

    /// Keeps `sighting`, which comes from `sender`, and announces it.
    mutating func add(_ sighting: CmanSighting, from sender: UInt32, into effects: inout ProcessorEffects) {
        guard areWanted else { return }
        waiting.append(sighting)
        effects.report(.cman(.unheard(node: sender, port: 0)))
    }

    mutating func takeFirst() -> CmanSighting? { waiting.isEmpty ? nil : waiting.removeFirst() }
}
