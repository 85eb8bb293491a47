import Testing

@testable import OutageCauses
@testable import OutageLedger

/// The one function that names a place.
@Suite struct PlaceTests {
    private struct Generator: RandomNumberGenerator {
        var state: UInt64

        mutating func next() -> UInt64 {
            state = state &* 6_364_136_223_846_793_005 &+ 1_442_695_040_888_963_407
            return state ^ state >> 32
        }
    }

    private static func pairs(of hosts: [Host]) -> [Pair] {
        hosts.flatMap { one in hosts.filter { one < $0 }.map { Pair(one, $0) } }
    }

    /// Whatever part of the pairs is seen, a named place contradicts nothing, and cuts what the true one cuts there.
    /// With all pairs in sight, it is the true one.
    @Test(arguments: UInt64(1)...20) func lessEvidenceLeadsOnlyTowardsNoPlace(seed: UInt64) throws {
        var generator = Generator(state: seed)
        for round in 0..<40 {
            let hosts = (1...UInt32.random(in: 3...7, using: &generator)).map(Host.node)
            let drawn = hosts.shuffled(using: &generator)
            let places: [Place] = [.node(drawn[0]), .pair(Pair(drawn[0], drawn[1])), .network]
            let truth = (places + (hosts.count > 3 ? [.side(Set(drawn.prefix(2)))] : []))[round % min(hosts.count, 4)]
            let all = Self.pairs(of: hosts)
            let seen = all.filter { _ in round < 20 || Bool.random(using: &generator) }
            let (failed, working) = (Set(seen.filter(truth.cuts)), Set(seen.filter { !truth.cuts($0) }))
            guard let first = failed.min() else { continue }
            let location = Location(of: first, failed: failed, working: working, somePass: false, among: Set(hosts))
            if round < 20 { #expect(all.filter(try #require(location.place).cuts) == all.filter(truth.cuts)) }
            guard let place = location.place else { continue }
            #expect(!working.contains(where: place.cuts))
            if case .node(let host) = place, case .node(let culprit) = truth { #expect(host == culprit) }
            if case .pair = truth { #expect(place == truth) }
        }
    }

    @Test func oneViewDoesNotTellAPeerFromThePathToIt() {
        let (hosts, lost) = (Set((1...3).map(Host.node)), Pair(.node(1), .node(3)))
        let location = Location(
            of: lost,
            failed: [lost],
            working: [Pair(.node(1), .node(2))],
            somePass: true,
            among: hosts
        )
        #expect(Set(location.places) == [.node(.node(3)), .pair(lost)] && location.place == nil)
    }
}
