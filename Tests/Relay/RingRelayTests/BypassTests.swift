import EngineKit
import TestSupport
import Testing
import VirtualNetworking

@testable import RingRelay

/// The end of the upgrade is a commit.
@Suite(.slow) struct BypassTests {
    private static let routes = [RelayPath.relayPort, .direct(link: 0), .direct(link: 1)].flatMap { path in
        [(1, 2), (2, 1), (2, 3), (3, 2), (1, 3), (3, 1)].map { BlockedPath(from: $0, to: $1, path: path) }
    }

    private static func committed() -> Relays {
        var relays = Relays()
        relays.upgrade(3, 2, 1)
        return relays
    }

    @Test(arguments: [true, false]) func provenPathsAreCommittedEverywhere(_ isOverKnet: Bool) {
        var relays = Relays()
        relays.isOverKnet = isOverKnet
        relays.upgrade(3, 2)
        #expect(relays.phases == [.open, .open] && relays.intercepts(3) == true)
        relays.upgrade(1)
        relays.run(for: .seconds(1))
        #expect(relays.phases == [.committed, .committed, .committed])
        for node: UInt32 in 1...3 {
            #expect(relays.intercepts(node) == false && relays.findings(node) == PeerFindings())
        }
    }

    @Test(arguments: routes) func oneBlockedPathHoldsAllAndIsNamedAtBothEnds(_ route: BlockedPath) {
        var relays = Relays()
        relays.blocked = [route]
        relays.upgrade(3, 2, 1)
        relays.run(for: .seconds(6))
        #expect(relays.phases == [.open, .open, .open])
        for node in [route.from, route.to] { #expect(relays.findings(node)?.blocked == [route]) }
        #expect(relays.findings(6 - route.from - route.to)?.holdouts == [route.from, route.to].sorted())
        relays.blocked = []
        relays.run(for: .seconds(3))
        #expect(relays.phases == [.committed, .committed, .committed])
    }

    @Test func theFirstUpgradedPairAlreadyWarns() {
        var relays = Relays()
        let route = BlockedPath(from: 2, to: 3, path: .direct(link: 0))
        relays.blocked = [route]
        relays.upgrade(3, 2)
        relays.run(for: .seconds(5))
        #expect(relays.findings(3)?.blocked == [route])
    }

    @Test func proofFromBeforeTheLastNodeDoesNotCount() {
        var relays = Relays()
        relays.upgrade(3, 2)
        relays.now = relays.now + .milliseconds(1)
        relays.blocked = [BlockedPath(from: 2, to: 3, path: .direct(link: 1))]
        relays.upgrade(1)
        #expect(relays.phases == [.open, .open, .open])
    }

    @Test func aRelayThatHasDiedIsNoBlockedPath() {
        var relays = Relays()
        relays.upgrade(3, 2)
        relays.run(for: .seconds(9))
        relays.engines[2] = nil
        for _ in 0..<100 {
            relays.run(for: .milliseconds(50))
            #expect(relays.findings(3)?.blocked == [])
        }
    }

    @Test func aLateRelayNeverIntercepts() throws {
        var relays = Self.committed()
        relays.engines = [:]
        relays.start(2)
        relays.run(for: .seconds(5))
        try relays.hearOld(2, from: 1)
        #expect(relays.events[2] == [.intercepts(false)])
    }

    @Test(arguments: [true, false]) func aRelayThatMissedTheCommitFollowsIt(_ inheritsDaemon: Bool) {
        var relays = Self.committed()
        relays.records[2] = nil
        relays.start(2, inheritsDaemon: inheritsDaemon)
        relays.run(for: .milliseconds(100))
        #expect(relays.records[2]?.phase == .committed && relays.intercepts(2) == false)
    }

    @Test func itFollowsAlsoAfterHearingNobodyAtFirstAndWithANodeDown() {
        var relays = Self.committed()
        (relays.records[2], relays.engines[3]) = (nil, nil)
        relays.blocked = [BlockedPath(from: 1, to: 2, path: .relayPort)]
        relays.upgrade(2)
        #expect(relays.intercepts(2) == true)
        relays.blocked = []
        relays.run(for: .seconds(1))
        #expect(relays.records[2]?.phase == .committed && relays.intercepts(2) == false)
    }

    @Test func aNodeThatCannotRecordTheCommitIsNamed() {
        var relays = Self.committed()
        relays.call(2) { engine, now, effects in
            engine.noteRecord(engine.completion, isOnDisk: false, at: now, into: &effects)
            engine.advance(to: now + .seconds(1), into: &effects)
        }
        #expect(relays.findings(1)?.unrecorded == [2])
    }

    @Test func reopeningOneRelayAllowsARollbackAndASecondCommit() throws {
        var relays = Self.committed()
        relays.records[1] = relays.records[1]?.reopened
        relays.run(for: .seconds(1))
        #expect(relays.phases == [.reopened, .reopened, .reopened] && relays.intercepts(2) == false)
        relays.call(3) { $0.leave(at: $1, into: &$2) }
        relays.engines[3] = nil
        // One relay hears the old node, and the other follows at once.
        try relays.hearOld(1, from: 3)
        #expect(relays.phases == [.open, .open] && relays.intercepts(1) == true && relays.intercepts(2) == true)
        relays.upgrade(3)
        #expect(Set(relays.records.values) == [RelayCompletion(round: 1, phase: .committed)])
    }

    @Test(arguments: [RelayCompletion(phase: .committed), RelayCompletion(round: 4, phase: .reopened)])
    func aLeftOverRecordPullsNoRelayAwayFromOldNodes(_ record: RelayCompletion) throws {
        var relays = Relays()
        relays.upgrade(3)
        try relays.hearOld(3, from: 1)
        relays.records[2] = record
        relays.upgrade(2)
        relays.run(for: .seconds(6))
        #expect(relays.events[3]?.contains(.intercepts(false)) == false)
        #expect(record.phase == .committed ? relays.findings(2)?.holdouts == [3] : relays.intercepts(2) == true)
    }

    @Test func aRelayThatIsTooOldStaysInTheRingAndHoldsUpTheBypass() throws {
        var relays = Relays()
        relays.outdated = [2]
        relays.upgrade(3, 2, 1)
        relays.run(for: .seconds(10))
        for node: UInt32 in [1, 3] {
            #expect(relays.findings(node)?.outdatedRelays == [2])
            #expect(try relays.destination(from: node, to: 2) == .relay(2, .relayPort))
        }
        #expect(relays.phases == [.open, .open, .open])
        relays.outdated = []
        relays.start(2, inheritsDaemon: true)
        relays.run(for: .seconds(5))
        #expect(relays.findings(3)?.outdatedRelays == [])
        #expect(relays.phases == [.committed, .committed, .committed])
    }

    /// Whatever else fails and restarts, no relay commits while one direct path is blocked, and all commit once
    /// everything is repaired.
    @Test(arguments: 0..<30 as Range<UInt64>) func noHistoryCommitsWithoutProof(_ seed: UInt64) {
        var (relays, random) = (Relays(), RandomSource(seed: seed))
        let lasting = Self.routes[6 + random.below(12)]
        for _ in 0..<25 {
            relays.blocked = Set([lasting] + Self.routes.filter { _ in random.chance(0.05) })
            let node = UInt32(1 + random.below(3))
            if random.chance(0.15) {
                relays.engines[node] = nil
            } else {
                relays.start(node, inheritsDaemon: random.chance(0.5))
            }
            relays.replay(relays.sent.filter { $0.route != lasting && random.chance(0.01) })
            relays.run(for: .milliseconds(Int64(50 + random.below(1500))))
            #expect(relays.phases.allSatisfy { $0 == .open })
        }
        relays.blocked = []
        for node: UInt32 in 1...3 where relays.engines[node] == nil { relays.start(node) }
        relays.run(for: .seconds(5))
        #expect(relays.phases == [.committed, .committed, .committed])
    }
}
