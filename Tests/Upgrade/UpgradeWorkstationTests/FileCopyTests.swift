import Glibc
import LinuxRuntime
import TestSupport
import Testing
import UpgradeDriver

@testable import UpgradeWorkstation

/// From the survey to the receiver's disk. lab/conversion/test_local_files.py has the laws of the scripts.
@Suite(.slow, .enabled(if: geteuid() == 0, "the mock systems need root")) struct FileCopyTests {
    private static let service = "service:till"
    private static let listing = "cd /var; find lib/till spool/till lib/later -type f -exec cksum {} + | sort"

    private let old = FileHost("oak", isNew: false)
    private let new = FileHost("elm", isNew: true)

    @Test func ordersAndJobsFollowTheServiceThereAndBack() throws {
        let shop = try RecordedShop()
        try shop.oak.must(
            """
            put /var/spool/till/first 1; put /var/lib/till/ledger 1
            printf '%s\\n' QUEUE=/var/spool/till LATER=/var/lib/later >> /etc/sysconfig/till
            """
        )
        try #require(try shop.record() == [:])
        try #require(try shop.prepare().status == 0)
        #expect(shop.new["/var/spool/till/first"] == nil)
        let records = shop.across
        let summary = try #require(try records.localFiles(of: Self.service))
        #expect(summary.hasData)
        let giver = try #require(summary.lastOwner)
        _ = try records.copyFiles(of: Self.service, from: giver, to: new, isLast: false)
        #expect(shop.new["/var/spool/till/first"] == nil)
        try shop.oak.must(
            """
            echo 2 >> /var/lib/till/ledger; rm /var/spool/till/first; put /var/spool/till/second 2
            put /var/lib/later/file 3; : > /boot.sh
            """
        )
        let update = try records.copyFiles(of: Self.service, from: giver, to: new, isLast: true)
        #expect(update.keeping == ["/var/lib/cluster-preparation/replaced"])
        #expect(try shop.new.must(Self.listing) == shop.oak.must(Self.listing))
        #expect(try shop.new.must("stat -c %U /var/lib/till/passwords.db") == "till\n")
        #expect(try records.restFiles(of: Self.service, on: old, hasLeftSide: false).written.count == 1)

        try shop.new.must("echo 3 >> /var/lib/till/ledger; put /var/spool/till/third 3; rm /var/lib/later/file")
        _ = try records.copyFiles(of: Self.service, from: FileHolder(new, seenAt: 0), to: old, isLast: true)
        #expect(try shop.oak.must(Self.listing) == shop.new.must(Self.listing))

        try shop.new.must("echo 4 >> /var/lib/till/ledger")
        try records.saveFiles(of: Self.service, from: new)
        var saved = FileHolder(new, seenAt: 0)
        saved.isSaved = true
        _ = try records.copyFiles(of: Self.service, from: saved, to: old, isLast: true)
        #expect(shop.oak["/var/lib/till/ledger"] == "1\n2\n3\n4\n")
    }

    @Test func dataWithTheNameOfALogIsRecordedAndCopied() throws {
        let shop = try RecordedShop()
        try shop.oak.must("put /var/lib/redo/logs/redo01.log 1; echo REDO=/var/lib/redo/logs >> /etc/sysconfig/till")
        try #require(try shop.record() == [:])
        try #require(try shop.prepare().status == 0)
        #expect(shop.new["/var/lib/redo/logs/redo01.log"] == "1\n")
        #expect(try shop.recorder.omissions(of: "oak")?.contains("/var/lib/redo") == false)
        let giver = try #require(try shop.across.localFiles(of: Self.service)?.lastOwner)
        try shop.oak.must("echo 2 >> /var/lib/redo/logs/redo01.log; : > /boot.sh")
        _ = try shop.across.copyFiles(of: Self.service, from: giver, to: new, isLast: true)
        #expect(shop.new["/var/lib/redo/logs/redo01.log"] == "1\n2\n")
    }

    /// Each has a file of the service, and the redirection with which it is open. Any other is named by the settings.
    private static let scratchData = ["cache", "lib", "log", "tmp"].flatMap { place in
        [("redo.log", "4<>"), ("append.aof", "4>>"), ("orders.log", "4>>"), ("jobs/1", ""), ("jobs/1.log", "")]
            .map { ("/var/\(place)/drop/\($0)", $1) }
    }

    @Test(.slow, arguments: scratchData.sampled) func dataMovesFromAnyPartOfVar(path: String, opening: String) throws {
        let shop = try RecordedShop()
        let use =
            opening.isEmpty
            ? "echo JOBS=$(dirname \(path)) >> /etc/sysconfig/till" : "sed -i 's|3<> |\(opening) \(path) &|' /boot.sh"
        try shop.oak.must("put \(path) 1; \(use)")
        try #require(try shop.record() == [:])
        try #require(try shop.prepare().status == 0)
        let giver = try #require(try shop.across.localFiles(of: Self.service)?.lastOwner)
        try shop.oak.must("echo 2 >> \(path); put \(path).next 3; : > /boot.sh")
        _ = try shop.across.copyFiles(of: Self.service, from: giver, to: new, isLast: true)
        #expect([shop.new[path], shop.new["\(path).next"]] == ["1\n2\n", "3\n"])
    }

    /// The content of the open file, an entry for logrotate, and whether the file stays on its node.
    private static let logs = [
        ("line", "/var/log/till/*log {", true),
        ("line", #""/var/log/other" "/var/log/till/*_log" /var/log/*/till.log {"#, true),
        (#"\0"#, "/var/log/till/*log {", false), ("line", "#/var/log/till/*log {", false),
        ("line", "/var/log/*log {", false), ("line", "/var/log/till/error_log {", false),
        ("line", "/var/log/other { postrotate ${CAT} /var/log/till/*log", false),
    ]

    @Test(arguments: logs) func onlyARotatedLogOfTextStaysOnItsNode(content: String, entry: String, stays: Bool) throws
    {
        let shop = try RecordedShop()
        try shop.oak.must(
            """
            put /etc/init.d/till '#!/bin/sh' 'LOGS=/var/log/till'; put /var/log/till/error_log-20200101 old
            printf '\(content)' > /var/log/till/till.log; put /etc/logrotate.d/till '\(entry)' '}'
            put /etc/logrotate.d/till.rpmsave '/var/log/till/*log {' '}'
            sed -i 's|3<> [^ ]*|4>> /var/log/till/till.log|' /boot.sh; rm -r /var/lib/till
            """
        )
        try #require(try shop.record(["oak"]) == [:])
        #expect(try shop.recorder.localFiles(of: Self.service)?.hasData == !stays)
    }

    @Test(arguments: [false, true]) func aJournalAmongTheLogsMoves(existsAtFirst: Bool) throws {
        let shop = try RecordedShop()
        let journal = "/var/log/orders.log"
        try shop.oak.must("echo ORDERS=\(journal) >> /etc/sysconfig/till; \(existsAtFirst ? "put \(journal) 1" : "")")
        try #require(try shop.record() == [:])
        try #require(try shop.prepare().status == 0)
        let giver = try #require(try shop.across.localFiles(of: Self.service)?.lastOwner)
        try shop.oak.must("echo 2 >> \(journal); : > /boot.sh")
        _ = try shop.across.copyFiles(of: Self.service, from: giver, to: new, isLast: true)
        #expect(shop.new[journal] == (existsAtFirst ? "1\n2\n" : "2\n"))
    }

    /// What the settings name, and two files that the service opens only briefly. The second appears after the handover.
    private static let unusualPlaces = [
        ["/usr/share/till", "/usr/share/till/rates", "/usr/share/till/conf/later.xml"],
        ["/var/log/takings", "/var/log/takings-20200101.txt", "/var/log/takings-20200102.txt"],
        ["/var/log/orders.log", "/var/log/orders.log", "/var/log/orders.log.1"],
    ]

    @Test(arguments: unusualPlaces) func dataInAnUnusualPlaceMovesEveryTime(paths: [String]) throws {
        let shop = try RecordedShop()
        let (first, second) = (paths[1], paths[2])
        try shop.oak.must("put \(first) 1; echo DATA=\(paths[0]) >> /etc/sysconfig/till")
        try #require(try shop.record() == [:])
        try #require(try shop.prepare().status == 0)
        let records = shop.across
        let giver = try #require(try records.localFiles(of: Self.service)?.lastOwner)
        try shop.oak.must("echo 2 >> \(first); cp /boot.sh /running.sh; : > /boot.sh")
        _ = try records.copyFiles(of: Self.service, from: giver, to: new, isLast: true)
        try shop.new.must("echo 3 >> \(first); put \(second) 1")
        _ = try records.copyFiles(of: Self.service, from: FileHolder(new, seenAt: 0), to: old, isLast: true)
        _ = try records.restFiles(of: Self.service, on: new, hasLeftSide: true)
        #expect([shop.oak[first], shop.oak[second]] == ["1\n2\n3\n", "1\n"])
        try shop.oak.must("echo 4 >> \(first); cp /running.sh /boot.sh")
        try #require(try shop.record(["oak"]) == [:])
        _ = try shop.later.updateFiles(on: "elm", for: [Self.service])
        _ = try shop.later.copyRecordedFiles(of: Self.service, from: old, to: new)
        #expect([shop.new[first], shop.new[second]] == ["1\n2\n3\n4\n", "1\n"])
    }

    @Test func aDirectoryWithTheNameOfTheScriptIsTheServices() throws {
        let shop = try RecordedShop()
        try shop.oak.must("put /var/tmp/till/computed 1")
        try #require(try shop.record(["oak"]) == [:])
        #expect(try shop.recorder.omissions(of: "oak")?.contains("/var/tmp/till") == false)
    }

    @Test func nobodyOwnsADirectoryInWhichAnotherServiceWrites() {
        var tree = CommonTree("/opt/till", of: "a", others: ["b"])
        let claim = Waivers([.owning(tree.path, by: "a")])
        tree.writers = ["a"]
        #expect(tree.owner(accordingTo: claim) == "a")
        tree.writers = ["a", "b"]
        #expect(tree.owner(accordingTo: claim) == nil)
        #expect(!tree.remedy(after: claim).contains("-owns-"))
    }

    @Test func theLastOldNodeRemembersALocaleThatOnlyTheStorageNames() throws {
        let shop = try RecordedShop()
        try shop.oak.must("put /srv/shared/db.conf lc=de_DE.UTF-8; echo DB=/srv/shared/db.conf >> /etc/sysconfig/till")
        try #require(try shop.record(["oak"]) == [:])
        try shop.oak.must("rm /srv/shared/db.conf; : > /boot.sh")
        try #require(try shop.recorder.take(of: ["oak"], owners: [:]) == [:])
        let survey = try shop.recorder.store.records(of: ["oak"])["oak"]?.survey
        #expect(survey?.services[Self.service]?.locales == ["de_DE.UTF-8"])
    }

    @Test func allButALockInTmpIsNamed() throws {
        let shop = try RecordedShop()
        try shop.oak.must(
            """
            cd /tmp; seq 99 > jobs.db; seq 99 > till.log; echo 7 > counter; : > drained; mkdir inbox unused
            echo 1 > till.lock; echo 1 > till.pid; echo order > seat.lock; ln -s /tmp/inbox /var/lib/inbox
            printf '%s\\n' INBOX=/var/lib/inbox PID=/tmp/till.pid ABSENT=/tmp/absent TMP=/tmp >> /etc/sysconfig/till
            sed -i 's|3<> |4<> jobs.db 5>> till.log 6<> till.lock 7<> counter 8>> drained 9<> seat.lock &|' /boot.sh
            sed -i '1i cd /tmp' /boot.sh
            """
        )
        try #require(try shop.record(["oak"]) == [:])
        let named = ["counter", "drained", "inbox", "jobs.db", "seat.lock", "till.log"]
        #expect(try shop.recorder.localFiles(of: Self.service)?.temporary == named.map { "/tmp/\($0)" })
    }

    @Test func theAdministratorSaysWhoseACommonDirectoryIs() throws {
        let shop = try RecordedShop(
            neighbour: #"<service name="safe"><script name="safe" file="/opt/till/bin/tilld"/></service>"#
        )
        try #require(try shop.record() == [:])
        try #require(try shop.prepare().status == 0)
        var records = shop.across
        let giver = try #require(try records.localFiles(of: Self.service)?.lastOwner)
        func price(after waivers: Waiver...) throws -> String? {
            records.accepted = Waivers(waivers)
            _ = try records.copyFiles(of: Self.service, from: giver, to: new, isLast: true)
            return shop.new["/opt/till/prices"]
        }
        try shop.oak.must(": > /boot.sh")
        #expect(try price() == "1\n")
        try shop.oak.must("put /opt/till/prices 2")
        let (ours, theirs) = (
            Waiver.owning("/opt/till", by: Self.service), Waiver.owning("/opt/till", by: "service:safe")
        )
        #expect(#expect(throws: DisputedFiles.self) { try price() }?.paths == ["/opt/till/prices"])
        #expect(throws: DisputedFiles.self) { try price(after: ours, theirs) }
        #expect(try price(after: theirs) == "1\n")
        #expect(try price(after: .leaving("/opt/till", by: Self.service)) == "1\n")
        #expect(try price(after: ours) == "2\n")
    }

    @Test(arguments: [false, true]) func logsDoNotDecideWhoseSettingsANodeGets(hasOwn: Bool) throws {
        let shop = try RecordedShop()
        try shop.oak.must(
            """
            put /opt/till/logs/till.log /opt/unused/file; echo LOG=/opt/till/logs/till.log >> /etc/sysconfig/till
            sed -i 's|3<> |4>> /opt/till/logs/till.log &|' /boot.sh
            """
        )
        try shop.elm.must("put /opt/till/logs/till.log elm; put /opt/till/prices \(hasOwn ? 7 : 1)")
        try #require(try shop.record() == [:])
        try shop.oak.must("put /opt/till/prices 2")
        try #require(try shop.record() == [:])
        try #require(try shop.prepare().status == 0)
        #expect(shop.new["/opt/till/prices"] == (hasOwn ? "7\n" : "2\n"))
        #expect(shop.new["/opt/unused/file"] == nil)
    }

    @Test(arguments: ["till", "other"]) func theSameProgramOfAnotherServiceBringsNoData(service: String) throws {
        let shop = try RecordedShop()
        try shop.oak.must(
            """
            put /opt/till/bin/tilld '#!/bin/sh' 'echo > /tmp/ready; sleep 900'; chmod +x /opt/till/bin/tilld
            put /var/lib/second/db 1
            put /boot.sh 'OCF_RESKEY_service_name=\(service) setsid /opt/till/bin/tilld 3<> /var/lib/second/db &' \
                'read -r _ < /tmp/ready'
            """
        )
        try #require(try shop.record() == [:])
        #expect(try shop.recorder.omissions(of: "oak")?.contains("/var/lib/second") == (service == "other"))
    }

    @Test func allDataOfALostNodeComesFromItsRecord() throws {
        let shop = try RecordedShop()
        // The service opens these only briefly, and elm has outdated ones of its own.
        let settings = "printf '%s\\n' QUEUE=/var/spool/till LATER=/var/lib/later >> /etc/sysconfig/till"
        try shop.oak.must("\(settings); put /var/spool/till/first 1; put /var/lib/later/seat 2")
        try shop.elm.must("\(settings); put /var/lib/later/seat 1; put /var/lib/later/undo 1")
        try #require(try shop.record() == [:])
        try #require(try shop.prepare().status == 0)
        try shop.new.must("test -d /var/spool/till")
        _ = try shop.later.updateFiles(on: "elm", for: [Self.service])
        #expect(shop.new["/var/spool/till/first"] == nil)
        _ = try shop.later.copyRecordedFiles(of: Self.service, from: old, to: new)
        try shop.oak.must(": > /boot.sh")
        #expect(try shop.new.must(Self.listing) == shop.oak.must(Self.listing))
    }

    @Test func aRecordDoesNotGuessWhoseAFileIsEither() throws {
        let shop = try RecordedShop(
            neighbour: #"<service name="safe"><script name="safe" file="/opt/till/bin/tilld"/></service>"#
        )
        try #require(try shop.record() == [:])
        try #require(try shop.prepare().status == 0)
        try shop.oak.must("put /opt/till/prices 2")
        try #require(try shop.record() == [:])
        var records = shop.later
        func price(after waivers: Waiver...) throws -> String? {
            records.accepted = Waivers(waivers)
            _ = try records.copyRecordedFiles(of: Self.service, from: old, to: new)
            return shop.new["/opt/till/prices"]
        }
        #expect(#expect(throws: DisputedFiles.self) { try price() }?.paths == ["/opt/till/prices"])
        #expect(try price(after: .leaving("/opt/till", by: Self.service)) == "1\n")
        #expect(try price(after: .owning("/opt/till", by: Self.service)) == "2\n")
    }

    @Test func aServiceWithOnlySettingsHasNoData() throws {
        let shop = try RecordedShop()
        try shop.oak.must(": > /boot.sh; rm -r /var/lib/till")
        try shop.oak.must("put /etc/init.d/till '#!/bin/sh' '. /etc/till.conf'; put /etc/till.conf A=1")
        try #require(try shop.record(["oak"]) == [:])
        #expect(try shop.recorder.localFiles(of: Self.service)?.hasData == false)
        try shop.oak.must("put /etc/till.conf A=2")
        try #require(try shop.record(["oak"]) == [:])
        #expect(try shop.recorder.localFiles(of: Self.service)?.hasData == true)
    }

    @Test func aRecordThatLacksAServicesFileFails() throws {
        var shop = try RecordedShop()
        shop.recorder.store.reserve = 1 << 62
        #expect(try shop.record(["oak"])["oak"]?.contains("no room") == true)
        shop.recorder.store.reserve = 0
        try shop.oak.must(
            "put /usr/local/bin/tar '#!/bin/sh' '/usr/bin/tar \"$@\"' 'echo tar: a: Warning: Read error at byte 0 >&2'"
        )
        #expect(try shop.record(["oak"])["oak"]?.contains("Read error") == true)
        try shop.oak.must(
            #"rm /usr/local/bin/tar; put "$(printf '/var/lib/a\377')" 1; printf '/var/lib/a\377\n' >> /etc/init.d/till"#
        )
        #expect(try shop.record(["oak"])["oak"]?.contains("/var/lib/a?") == true)
    }
}
