import EngineKit
import Testing
import TotemWire
import WireFormat

@testable import RingRelay

/// Upgraded node 2 has the lowest id and old node 3 the lowest address, so both would start the commit token.
@Suite struct ElectionTests {
    private var election = Election(
        beside: 2,
        of: (1...3).map { RelayNode(id: $0, address: IPAddress(ipv4: 0x0A00_0020 - $0)) }
    )

    /// Whether node 3's JOIN for a ring without node 1 is withheld, so that it cannot complete node 2's consensus.
    private mutating func restrains(atMillisecond time: Int64) -> Bool {
        var join = MemberJoin<Corosync3>()
        join.header.setSender(3)
        (join.processors, join.failed) = ([3, 2, 1].map { Corosync3.Address($0) }, [Corosync3.Address(1)])
        guard
            case .withholdConsensus = election.evaluate(
                join,
                of: 3,
                at: .zero + .milliseconds(time),
                isOld: { $0 == 3 }
            )
        else {
            return false
        }
        return true
    }

    @Test mutating func theRestraintEndsIfNoTokenComes() {
        #expect(
            [restrains(atMillisecond: 0), restrains(atMillisecond: 500), restrains(atMillisecond: 700)] == [
                true, true, false,
            ]
        )
    }

    /// Otherwise each takes the other's token, and neither ring ever forms.
    @Test mutating func itBeginsAgainWhenTheSameNodeIsLostASecondTime() {
        #expect([restrains(atMillisecond: 0)] == [true])
        election.noteRing(8)
        #expect([restrains(atMillisecond: 20_000)] == [true])
    }
}
