import EngineKit
import TotemWire

/// An event that only a proxy's processor needs, and that cman does not report to programs. Each is announced at its
/// place in the total order by `CmanOnTotemEvent.unheard` on port 0, cman's own.
package enum CmanSighting: Sendable, Hashable {
    /// An administrator on node `by` has changed the expected votes.
    case expectedVotes(UInt32, by: UInt32)
    /// A barrier message from a program on `node`.
    case barrier(String, CmanOnTotemBarrier.Operation, node: UInt32)
    /// Node `by` orders this processor to exit, with the reason if it gave one.
    case killed(CmanOnTotemKill.Reason?, by: UInt32)
}

/// A queue of sightings, oldest first.
struct CmanSightings: Sendable {
    /// Whether sightings are recorded at all.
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
