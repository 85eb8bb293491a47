import Foundation
import Laboratory
import LaboratorySupport
import TestSupport
import Testing

@Suite(.slow, Lanes(3), .needsLaboratory)
struct HostTests {
    private let bench: Bench

    init() throws { bench = try Bench() }

    @Test func hostsShareNoNamespaceWithEachOtherOrThisMachine() throws {
        let (one, two) = (try bench.addHost(1).boot(), try bench.addHost(2).boot())
        for kind in ["net", "pid", "mnt", "ipc", "uts"] {
            let link = "/proc/self/ns/\(kind)"
            let own = try FileManager.default.destinationOfSymbolicLink(atPath: link)
            #expect(try Set([own, one.shell("readlink \(link)"), two.shell("readlink \(link)")]).count == 3, "\(kind)")
        }
        #expect(try one.shell("uname -n") == "node1" && two.shell("uname -n") == "node2")
        #expect(try one.shell("echo /sys/class/net/*") == "/sys/class/net/eth0 /sys/class/net/eth1 /sys/class/net/lo")
        #expect(try one.shell("set -- /proc/[0-9]*; echo $#") == "2", "init and the shell")
    }

    @Test func onlyTheDiskAndTheSharedDirectorySurviveABoot() throws {
        let (host, other) = (try bench.addHost(1), try bench.addHost(2).boot())
        let name = "marker-\(UUID().uuidString)"
        let kept = ["etc/corosync", "var/log", "var/lib/corosync", "var/lib/pacemaker", "var/lib/ringbridge"].map {
            "/\($0)/\(name)"
        }
        let lost = ["etc", "usr/bin", "var/lib", "run", "tmp", "dev/shm"].map { "/\($0)/\(name)" }
        try host.boot().shell("touch /mnt/\(name) " + (kept + lost).joined(separator: " "))
        for path in kept + lost {
            #expect(!FileManager.default.fileExists(atPath: path), "\(path) is on this machine")
            #expect(other.succeeds("[ ! -e \(path) ]"), "\(path) is on the other host")
        }
        #expect(other.succeeds("[ -e /mnt/\(name) ]"))
        #expect(FileManager.default.fileExists(atPath: bench.laboratory.sharedDirectory + "/" + name))

        let rebooted = try host.boot()
        for path in kept {
            #expect(
                rebooted.succeeds("[ -e \(path) ]") && FileManager.default.fileExists(atPath: host.disk + path),
                "\(path)"
            )
        }
        for path in lost { #expect(rebooted.succeeds("[ ! -e \(path) ]"), "\(path)") }
    }

    /// Only looks at the files: writing to one that the laboratory has failed to hide could reset this machine.
    @Test func theWaysToResetThisMachineAreHidden() throws {
        let host = try bench.addHost(1).boot()
        if FileManager.default.fileExists(atPath: "/proc/sysrq-trigger") {
            #expect(try host.shell("stat -c %F:%t:%T /proc/sysrq-trigger") == "character special file:1:3", "/dev/null")
        } else {
            #expect(host.succeeds("[ ! -e /proc/sysrq-trigger ]"))
        }
        #expect(try host.shell("cd /dev; echo *") == "fd full null random shm stderr stdin stdout urandom zero")
        #expect(host.succeeds("[ -e /proc/sys/kernel/panic ] && [ ! -w /proc/sys/kernel/panic ] && [ ! -w /sys ]"))
        #expect(host.succeeds("[ -w /proc/sys/net/ipv4/ip_forward ]"))
    }

    @Test func aSystemIsMadeOfLayersAPrefixAndBinds() throws {
        let top = bench.folder.path
        try bench.folder.writeScript("lower layer/usr/bin/greet", "echo lower")
        try bench.folder.writeScript("lower layer/usr/bin/other", "echo other")
        try bench.folder.writeScript("upper/usr/bin/greet", "echo upper")
        try bench.folder.writeScript("prefix/sbin/uname", "echo prefix $LD_LIBRARY_PATH")
        try bench.folder.writeScript("bound/script", "echo bound")
        try bench.folder.writeScript("single/script", "echo single")
        try bench.folder.writeScript("single/hidden", "")
        let system = Laboratory.System(
            prefix: top + "/prefix",
            layers: [top + "/lower layer", top + "/upper"],
            binds: [top + "/bound", top + "/single/script"]
        )
        let host = try bench.addHost(1).boot(system)
        #expect(try host.shell("greet; other; uname") == "upper\nother\nprefix \(top)/prefix/lib")
        #expect(try host.shell("\(top)/bound/script; \(top)/single/script") == "bound\nsingle")
        #expect(host.succeeds("[ ! -w \(top)/prefix ]"))
        try host.shell("rm /usr/bin/other; touch \(top)/bound/new")
        #expect(FileManager.default.fileExists(atPath: top + "/lower layer/usr/bin/other"))
        #expect(FileManager.default.fileExists(atPath: top + "/bound/new"))
    }

    @Test func aFailedBootNamesTheCauseAndLeavesTheHostUsable() throws {
        let host = try bench.addHost(1)
        let noSystem = #expect(throws: LaboratoryError.self) { try host.boot(.init(root: bench.folder.path)) }
        #expect(noSystem?.description.contains("has no /bin/bash") == true)
        // A file cannot replace the directory /usr.
        try bench.folder.writeScript("layer/usr", "")
        let badLayer = #expect(throws: LaboratoryError.self) {
            try host.boot(.init(layers: [bench.folder.path + "/layer"]))
        }
        #expect(badLayer?.description.hasPrefix("node1 does not boot: cp: ") == true)
        #expect(try host.boot().shell("uname -n") == "node1")
    }

    @Test func programsStartWithACleanEnvironmentAndSignalMask() throws {
        let host = try bench.addHost(1).boot()
        let spoiled = ["env", "--block-signal=CHLD,TERM", "--ignore-signal=HUP", "SECRET=1"] + host.enter
        #expect(
            try run(spoiled + ["env"]).split(separator: "\n").map { $0.prefix { $0 != "=" } }.sorted() == [
                "HOME", "LC_ALL", "PATH",
            ]
        )
        // The last eight digits are the standard signals.
        let masks = try run(spoiled + ["grep", "-E", "^Sig(Blk|Ign)", "/proc/self/status"]).split(separator: "\n")
        #expect(
            masks.count == 2 && masks.allSatisfy { UInt32($0.suffix(8), radix: 16).map { $0 & 0x7FFF_FFFF } == 0 },
            "\(masks)"
        )
        #expect(try run(["sh", "-c", "\"$@\"; echo $?", "sh"] + host.enter + ["sh", "-c", "exit 7"]) == "7\n")
    }

    @Test(arguments: [SIGTERM, SIGHUP, SIGKILL])
    func signalsToTheParentReachTheProgram(_ signal: Int32) throws {
        let host = try bench.addHost(1)
        let parent = try TestProcess("parent", host.boot().enter + ["sleep", "600"])
        try #require(waitUntil { host.processes.map(\.arguments) == [["sleep", "600"]] })
        #expect(parent.identifier.flatMap(HostProcess.started) == host.processes.first)
        parent.kill(signal)
        #expect(waitUntil { host.processes.isEmpty })
    }

    @Test func initReapsOrphans() throws {
        let host = try bench.addHost(1)
        let starter = try TestProcess("starter", ["setsid", "--fork", "sleep", "600"], entering: host.boot().enter)
        try #require(waitUntil { host.processes.map(\.name) == ["sleep"] })
        let orphan = try #require(host.processes.first).pid
        kill(orphan, SIGKILL)
        #expect(waitUntil { state(of: orphan) == nil && !starter.isRunning })
    }

    @Test func resumeContinuesWhatPauseHasStopped() throws {
        let host = try bench.addHost(1)
        let access = try host.boot()
        let sleepers = try (0..<2).map { try TestProcess("sleeper \($0)", ["sleep", "600"], entering: access.enter) }
        try #require(waitUntil { host.processes.map(\.name) == ["sleep", "sleep"] })
        let (running, hung) = (try #require(sleepers[0].identifier), try #require(sleepers[1].identifier))
        kill(hung, SIGSTOP)
        try #require(waitUntil { state(of: hung) == "T" })

        try host.pause()
        #expect(waitUntil { state(of: running) == "T" })
        host.resume()
        #expect(waitUntil { state(of: running) == "S" })
        #expect(state(of: hung) == "T")

        try host.pause()
        host.powerOff()
        #expect([running, hung, access.initPID].allSatisfy { state(of: $0) == nil })
        #expect(host.processes.isEmpty)
        withExtendedLifetime(sleepers) {}
    }

    @Test func aHostWhoseInitHasEndedIsOffAndBootsAgain() throws {
        let host = try bench.addHost(1)
        let first = try host.boot()
        kill(first.initPID, SIGKILL)
        try #require(waitUntil { state(of: first.initPID) == nil })
        #expect(throws: LaboratoryError.self) { try host.pause() }
        #expect(try host.boot().shell("uname -n") == "node1")
        #expect(!first.succeeds("true"), "the command prefix of an earlier boot")
    }

    @Test func hostsBootFromSeveralThreadsAtOnce() throws {
        let hosts = try (1...3).map(bench.addHost)
        DispatchQueue.concurrentPerform(iterations: 9) { turn in
            #expect(throws: Never.self) { try hosts[turn % 3].boot() }
        }
        #expect(
            try run(bench.laboratory.enterSwitch + ["ip", "-brief", "link", "show", "type", "veth"]).split(
                separator: "\n"
            ).count == 6
        )
    }
}

@Test func theLaboratoryIsNotSkippedInCI() {
    #expect(ProcessInfo.processInfo.environment["CI"] == nil || Prerequisites.missing ?? DebianRoot.missing == nil)
}
