import Applications
import CmanTools
import Testing

@testable import ModelClusters
@testable import UpgradeDriver

/// What the administrator reads during a run, and at its end.
@Suite struct OutputTests {
    @Test func aRunPrintsOnlyItsOwnRows() throws {
        let cluster = TwoSidedCluster(.cutover, size: 2)
        let runs = try [false, false, true, true].map { passes in
            cluster.now += 60
            let driver = cluster.driver(passing: passes)
            let outcome = try driver.apply()
            return (full: outcome, shown: driver.abridging(outcome))
        }
        #expect(runs.map { $0.shown.report.map(\.node) } == [["n1"], [], ["n2"], []])
        #expect(runs.flatMap(\.shown.serviceInterruptions) == runs[3].full.serviceInterruptions)
        #expect(!runs[3].shown.text.contains("reconnect") && runs[3].full.report.count == 2)
    }

    @Test func aDoubtIsPrintedOnceAndAgainBeforeThePointOfNoReturn() throws {
        let cluster = TwoSidedCluster(.cutover, size: 3)
        func text(_ configure: (inout Driver.Options) -> Void = { _ in }) throws -> String {
            cluster.now += 60
            let driver = cluster.driver(passing: false, fenced: nil, configure)
            return driver.essentials(of: driver.abridging(try driver.apply())).text
        }
        let doubt = try #require(cluster.driver().noteOnPorts)
        #expect(try text().contains(doubt) && !text { $0.node = "n1" }.contains(doubt))
        cluster.isValid = false
        let failure = try text()
        #expect(failure.hasPrefix("\nThe gate") || failure.hasPrefix("\nresource"), "\(failure)")
        #expect(!failure.contains("Not ") && !failure.contains("redundancy"), "\(failure)")
        cluster.isValid = true
        #expect(try text().contains(doubt))
    }

    @Test func theNodesWithOneFindingShareItsLine() {
        let findings = [("a", "is full"), ("b", "is off"), ("c", "is full")].map {
            DriverFinding(.storage, node: $0, $1)
        }
        #expect(findings.sentences == ["a and c: is full", "b: is off"])
    }

    @Test func eachHoldSaysWhatTheNextRunStops() throws {
        let cluster = TwoSidedCluster(.cutover, size: 3)
        cluster.hooks = []
        _ = try cluster.driver().apply()
        cluster["n1"].isNew = true
        cluster["n1"].boots += 1
        _ = cluster.oldSide.make(.relocate(service: "web", to: "n2"), on: cluster["n2"])
        let hold = try cluster.driver { $0.isSystemDone = true }.apply()
        #expect(hold.text.hasSuffix("That run stops service:web on n2.\n"), "\(hold.text)")
        let waiting = try cluster.driver().apply()
        #expect(waiting.text.hasSuffix("hands over service:db, service:app and service:web.\n"), "\(waiting.text)")
    }

    @Test func aRebootIsPrintedOnce() throws {
        let admin = Administrator(size: 2)
        let first = try admin.driver()
        #expect(first.abridging(try first.apply()).notes.count { $0.hasPrefix("Rebooted") } == 1)
        admin.cluster.sleep(60)
        let second = try admin.driver()
        let outcome = try second.apply()
        #expect(outcome.text.contains("Rebooted") && !second.abridging(outcome).text.contains("Rebooted"))
    }

    @Test(arguments: [2, 3] as [UInt32]) func theFirstHoldAndStatusAdviseOneCommand(size: UInt32) throws {
        let admin = Administrator(size: size)
        let hold = try admin.driver().apply()
        #expect(hold.reason == .firstNode && hold.text.contains("no old Pacemaker can rejoin") == (size == 2))
        for text in [hold.text, try admin.statusText()] {
            #expect(text.contains(DriverOutcome.commandOfConsent) == (size == 2), "\(text)")
        }
    }

    @Test func oneSwitchoverHasOneFigure() {
        let items = [
            Interruption(resource: "ip", start: 9, end: 10, seconds: 1, source: .ports),
            Interruption(resource: "db", start: 10, end: 18, seconds: 8, from: "a", to: "b"),
            Interruption(resource: "web", start: 11, end: 14, seconds: 3, from: "a", to: "b"),
            Interruption(resource: "ip", start: 17, end: 20, seconds: 3, from: "a", to: "b"),
            Interruption(resource: "db", start: 60, seconds: 5, from: "b"),
            Interruption(resource: "ip", start: 61, end: 62, seconds: 1),
        ]
        let expected = [
            ["db and ip", "a", "b", "11 s, at its ports"], ["web", "a", "b", "at most 3 s"],
            ["db and ip", "b", "-", "5 s, and still down"],
        ]
        #expect(items.merged(by: [["db", "ip"]]).map(\.cells) == expected)
    }

    @Test(arguments: [false, true]) func aSlowHandoverIsNoAlarmUntilItFails(fails: Bool) throws {
        let cluster = TwoSidedCluster(.cutover, size: 2)
        _ = try cluster.driver().apply()
        if fails { cluster.failsToStart = ["web"] }
        cluster.onEntry = { [unowned cluster] in if $0.step == .removeService { cluster.now += 20 } }
        _ = try cluster.driver().apply()
        let texts = cluster.events.filter { $0.event == .outage && $0.text.contains("web") }.map(\.text)
        #expect(texts.isEmpty != fails, "\(texts)")
        #expect(texts.contains { $0.contains("down") } == fails && texts.contains { $0.contains("outage") } == fails)
    }

    @Test func statusDescribesItsSteps() throws {
        let admin = Administrator(size: 2)
        admin.kill(after: .startCorosync)
        _ = try? admin.apply()
        let text = try admin.statusText()
        #expect(text.contains("install the configuration") && !text.contains("start-corosync"), "\(text)")
    }

    @Test(arguments: [false, true]) func theEndListsTheRemainingWork(nodesAnswer: Bool) throws {
        var admin = Administrator(size: 2, replicating: .pgsqlms)
        admin.plan.neededPackages = ["postgresql-15": ["database"], "linux": ["database"]]
        admin.cluster.interceptor = { _, request, reply in
            switch (request, reply) {
            case (.query(.readStaleDatabases), _): return nodesAnswer ? .lists(["database": ["shop"]]) : .done
            case (.query(.readFilesSetAside), _): return nodesAnswer ? .paths(["/etc/a\n.rpmnew"]) : .done
            case (_, .packages(var inventory)):
                inventory.versions["postgresql-15"] = "15.8"
                inventory.versions["libc6:amd64"] = inventory.versions["linux"]
                return .packages(inventory)
            default: return reply
            }
        }
        let outcome = try admin.complete()
        let tasks = try #require(outcome.remedy).split(separator: "\n").dropFirst()
        let expected =
            nodesAnswer
            ? ["differently: shop.", "On node1 and node2, merge"] : ["query has failed", "search has failed"]
        for text in expected + ["postgresql-15 (for database)"] {
            #expect(tasks.contains { $0.contains(text) }, "\(tasks)")
        }
        #expect(outcome.outcome == .finished && tasks.allSatisfy { $0.hasPrefix("  - ") && !$0.contains("linux") })
        #expect(try admin.driver().finish(restarts: false).remedy == outcome.remedy)
    }

    @Test func aMoveFromCmanNamesItsDatabases() throws {
        let cluster = TwoSidedCluster(.cutover, size: 2)
        for _ in 0..<2 { _ = try cluster.driver(passing: true).apply() }
        var facts = ServiceFacts()
        facts.databases = [.init(.postgresql, version: "8.4", in: .init("/data", uid: 26, user: "postgres"))]
        cluster.editServices { if $0.group == "db" { $0.facts = facts } }
        let text = try cluster.driver().finish(restarts: false).text
        #expect(text.ranges(of: "Reindex").count == 1 && text.contains("service:db in /data"))
    }

    @Test func wrappingKeepsEveryWordAndCommand() {
        let text = "Fix the cause of this, then run `ringbridge upgrade apply x/`, or else pass --accept ports:a to it."
        for width in 1...130 {
            let lines = TextWrap.lines(text, width: width, indent: 2)
            #expect(lines.joined(separator: "\n").replacing("\n  ", with: " ") == text)
            #expect(lines.allSatisfy { $0.count <= max(width, 33) })
            for part in ["`ringbridge upgrade apply x/`", "--accept ports:a"] {
                #expect(lines.contains { $0.contains(part) })
            }
        }
        let verbatim = "    rm -f a b\nnode1  upgrade  5 s\n"
        #expect(TextWrap.paragraphs(verbatim, width: 5) == verbatim)
    }
}
