import EngineKit
import Fixtures
import Foundation
import TestSupport
import Testing

@testable import Compat

@Suite struct ReadingTests {
    @Test func everyCaseNamesRequirementsThatExist() throws {
        let requirements = try #require(try FixtureCatalogue(directory: TestSupport.folder + "/..").requirements())
        for scenario in CompatCase.allCases {
            #expect(!scenario.purpose.requirements.isEmpty)
            for id in scenario.purpose.requirements { #expect(requirements[id] != nil, "\(scenario) names \(id)") }
        }
    }

    @Test func aStaleNodeHasAClientOnlyOnRequest() throws {
        func hasStaleClient(_ tasks: [Schedule.Task]) -> Bool {
            tasks.flatMap(\.trial.steps).contains { if case .joinStale(_, true) = $0 { true } else { false } }
        }
        let standard = try Samples.run([]) { _ in nil }
        #expect(!hasStaleClient(standard.tasks))
        #expect(try Samples.report(standard.results).untested.contains("stale-client"))
        let named = try Samples.run([.staleClient]) { _ in nil }
        #expect(hasStaleClient(named.tasks))
    }

    @Test func theDefaultsProfileSetsNothingThatHasADefault() throws {
        let pair = Pair(old: try Samples.build("a"), new: try Samples.build("b"), throughRelay: false)
        let text = Cell(pair: pair, scenario: .form, profile: .defaults, representative: .old).trial.configuration(
            .direct,
            version: 1
        )
        #expect(text.hasPrefix("totem {\n    version: 2\n    cluster_name: compat\n}\n"))
    }

    @Test func aDirectoryWithoutCorosyncIsRefused() throws {
        let folder = try TemporaryFolder()
        #expect(throws: CompatError.self) { try Build(name: "a", location: folder.path) }
        #expect(throws: CompatError.self) { try Build(argument: "../a=ours") }
        #expect(try Build(argument: "ours").name == "ours")
    }

    @Test func aPrefixWithOnlyLibknetNeedsThisMachinesCorosync() throws {
        let folder = try TemporaryFolder()
        try Files.createDirectory(folder.path + "/lib64")
        try Files.write("", to: folder.path + "/lib64/libknet.so.1")
        do {
            let build = try Build(name: "a", location: folder.path)
            #expect(build.command("corosync") == ["env", "LD_LIBRARY_PATH=\(build.location)/lib64", "corosync"])
            #expect(build.ownsKnet)
        } catch {
            #expect(!Files.exists("/usr/sbin/corosync"))
            #expect(error.description.contains("has only libknet"))
        }
    }

    @Test(arguments: 2...4) func linkFailureCutsEveryLink(links: Int) throws {
        let addresses = (0..<links).map { "ring\($0)_addr: 10.0.\($0).1\n" }.joined()
        let text = "totem {\nversion: 2\n}\nnodelist {\nnode {\n\(addresses)}\n}\n"
        let pair = Pair(old: try Samples.build("a"), new: try Samples.build("b"), throughRelay: false)
        var cell = Cell(pair: pair, scenario: .linkFailure, profile: .config, representative: .old)
        cell.settings = try UserSettings(text: text, path: "/corosync.conf")
        #expect(cell.trial.steps.filter { $0 != .restoreLink } == (0..<links).map { .fail(network: $0) })
    }

    @Test func aPrefixMustLoadItsOwnKnetAndACryptoModule() throws {
        let folder = try TemporaryFolder()
        let build = try Samples.prefix(version: "3.1.7", in: folder)
        func fault(_ paths: Set<String>, ownsKnet: Bool = true) -> RunFailure.Kind? {
            LoadedLibraries.fault(
                in: paths.union(["/usr/lib/libqb.so.100"]),
                of: build,
                ownsKnet: ownsKnet,
                profile: .hashed,
                usesKnet: true
            )?.kind
        }
        let own = build.location + "/lib"
        #expect(fault([own + "/libknet.so.1", own + "/kronosnet/crypto_nss.so"]) == nil)
        #expect(fault([own + "/libknet.so.1", "/usr/lib/kronosnet/crypto_nss.so"]) == .laboratory)
        #expect(fault(["/usr/lib/libknet.so.1", "/usr/lib/kronosnet/crypto_nss.so"], ownsKnet: false) == nil)
        #expect(fault([own + "/libknet.so.1"]) == .failed)
    }

    @Test(arguments: 0..<4 as Range<UInt64>)
    func eventsAreReadWholeOrNotAtAll(seed: UInt64) throws {
        var group = CPGGroup(ownProcess: 7)
        var random = RandomSource(seed: seed)
        let head = [UInt8](repeating: 0, count: 152)
        for _ in 0..<100 {
            let nodes = (0..<Int.random(in: 1...5, using: &random)).map { _ in
                UInt32.random(in: 1...UInt32.max, using: &random)
            }
            let view =
                [UInt8](aligned: [4]) + head
                + [UInt8](aligned: [UInt32(nodes.count), 0, 0] + nodes.flatMap { [$0, 7, 1] })
            #expect(try group.read(view) == .view(nodes.sorted()))
            let load = Load(tag: "t", count: 1, size: Int.random(in: 1...600, using: &random))
            let message =
                [UInt8](aligned: [5]) + head + [UInt8](aligned: [UInt32(load.size), nodes[0], 7]) + load.contents[0]
            #expect(try group.read(message) == .message(load.messages(of: nodes[0])[0]))
            for event in [view, message] {
                #expect(try group.read(Array(event.prefix(Int.random(in: 0..<event.count, using: &random)))) == nil)
            }
        }
    }

    @Test(arguments: 0..<4 as Range<UInt64>)
    func quorumtoolIsReadInAnyOrderOfNodes(seed: UInt64) {
        var random = RandomSource(seed: seed)
        let nodes = Array(UInt32(1)...UInt32.random(in: 1...9, using: &random))
        let head = [
            "Quorate:          No", "Expected votes:   12", "Quorum:           7 Activity blocked",
            "    Nodeid      Votes Name",
        ]
        let report = QuorumReport(
            quorumtool: head + nodes.shuffled(using: &random).map { "         \($0)          1 node\($0)" }
        )
        #expect(report.members == nodes)
        #expect(report.quorum == RingQuorum(expectedVotes: 12, neededVotes: 7, isQuorate: false))
        #expect(QuorumReport(quorumtool: ["Cannot initialize QUORUM service"]) == QuorumReport())
    }

    @Test(arguments: 0..<4 as Range<UInt64>)
    func partsAreReassembledAndChecked(seed: UInt64) throws {
        var random = RandomSource(seed: seed)
        let load = Load(tag: "t", count: 1, size: Int.random(in: 2...600, using: &random))
        let split = Int.random(in: 1..<load.size, using: &random)
        func event(_ id: UInt32, _ fields: [UInt32]) -> [UInt8] {
            [UInt8](aligned: [id]) + [UInt8](repeating: 0, count: 152) + [UInt8](aligned: fields)
        }
        func part(_ range: Range<Int>, _ type: CPGGroup.Part, process: UInt32 = 7) -> [UInt8] {
            event(17, [UInt32(load.size), UInt32(range.count), 2, process, type.rawValue]) + load.contents[0][range]
        }
        var group = CPGGroup(ownProcess: 7)
        #expect(try group.read(event(4, [1, 0, 1, 2, 7, 0, 3, 8, 5])) == .view([2]))
        #expect(group.leaveReason == CPGGroup.processDown)
        #expect(try group.read(part(0..<split, .first)) == nil)
        #expect(try group.read(part(split..<load.size, .last)) == .message(load.messages(of: 2)[0]))
        #expect(throws: RunFailure.self) { try group.read(part(0..<split, .last)) }
        #expect(throws: RunFailure.self) { try group.read(part(0..<split, .first, process: 8)) }
    }

    @Test(arguments: ["1.1a", "1/26"])
    func votesAndDevicesAreCheckedForEveryMember(ring: String) {
        let table = ["Nodeid Votes Qdevice Name", "1 1 A,V,NMW node1 (local)", "2 3 NR node2", "0 2 first"]
        let report = QuorumReport(quorumtool: ["Ring ID: \(ring)", "Total votes: 6"] + table)
        #expect(report.ring == QuorumReport.Ring(representative: 1, sequence: 26))
        var ledger = VoteLedger()
        var problem: String? { ledger.problem(in: report, of: 1, part: [1, 2]) }
        ledger.record(.device(.register, name: "first"), on: 1)
        #expect(problem == "lists the quorum device of node 1 as voting, not registered")
        ledger.record(.device(.castVote, name: "first"), on: 1)
        #expect(problem == "has 3 as the votes of node 2; expected 1")
        ledger.record(.setVotes(3), on: 2)
        #expect(problem == nil)
        ledger.record(.device(.rename(to: "second"), name: "first"), on: 1)
        #expect(problem == "calls the quorum device 'first'; expected 'second'")
    }

    @Test func logsContradictEachOtherByOrderOrWithinAMembership() {
        let (a, b) = (
            DeliveryLog.Entry.message(.init(sender: 1, length: 1, hash: 1)),
            DeliveryLog.Entry.message(.init(sender: 2, length: 1, hash: 2))
        )
        func contradicts(_ one: [DeliveryLog.Entry], _ other: [DeliveryLog.Entry]) -> Bool {
            DeliveryLog(entries: one).contradiction(since: 0, with: DeliveryLog(entries: other), since: 0) != nil
        }
        #expect(!contradicts([a, b, .view([1])], [a, .view([2])]))
        #expect(contradicts([a, b, .view([1])], [b, a, .view([2])]))
        #expect(contradicts([a, b, .view([1, 2])], [a, .view([1, 2]), b]))
    }
}
