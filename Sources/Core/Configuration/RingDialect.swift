import TotemSecurity
import TotemWire

/// The protocol dialect of a ring, as configuration files name it.
public struct RingDialect: Sendable, Hashable {
    public var generation: TotemGeneration
    /// The security envelope of corosync 2. It changed in 2.2 and in 2.3, and nothing else did.
    public var envelope = SecurityEnvelope.corosync23

    /// The dialect called `name`: that of a generation, e.g. `corosync-2` for 2.3 and later, or `corosync-2.0` (and
    /// 2.1) and `corosync-2.2`.
    public init?(name: String) {
        if let generation = TotemGeneration.allCases.first(where: { $0.name.description == name }) {
            self.generation = generation
        } else if let envelope = Self.earlierEnvelopes.first(where: { $0.name.description == name }) {
            generation = .corosync2
            self.envelope = envelope
        } else {
            return nil
        }
    }

    private static let earlierEnvelopes: [SecurityEnvelope] = [.corosync20, .corosync22]

    /// All valid names.
    public static var names: [String] {
        TotemGeneration.allCases.map(\.name.description) + earlierEnvelopes.map(\.name.description)
    }
}
