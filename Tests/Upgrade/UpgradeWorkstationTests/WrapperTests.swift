import CmanConversion
import CmanTools
import EngineKit
import LinuxRuntime
import Reporting
import TestSupport
import Testing

@testable import UpgradeWorkstation

/// ocf:rgmanager:wrapper around an agent in rgmanager's style, which fails every action without its spool.
@Suite struct WrapperTests {
    private static let agent = #"""
        [ "$1" = meta-data ] && exec cat << 'END'
        <?xml version="1.0"?>
        <resource-agent version="rgmanager 2.0" name="TYPE"><parameters>
          <parameter name="id" primary="1"><content type="string"/></parameter>
          <parameter name="workers"><content type="string"
            default='2 &amp; "more"'/></parameter>
          <!-- <parameter name="colour"><content default="red"/></parameter> -->
          <parameter name="service_name" inherit="service%name"><content type="string"/></parameter>
          <parameter name="spool" inherit="mountpoint"><content type="string"/></parameter>
        </parameters><actions>
          <action name="status" timeout="10"/>
          <action name="status" depth="10" interval="30s"/>
          <action name="status" depth="20" interval="1h30m"/>
        </actions></resource-agent>
        END
        cd "$OCF_RESKEY_spool" 2> /dev/null || { printf '\033[0;34mno spool\033[0m\n'; exit 5; }
        echo "$1 $OCF_RESOURCE_INSTANCE $OCF_RESKEY_service_name $OCF_RESKEY_workers$OCF_RESKEY_colour $OCF_CHECK_LEVEL" >> calls
        case $1 in start) touch running ;; stop) rm -f running ;; status) [ -e running ] || exit 7 ;; esac
        """#

    private let folder: TemporaryFolder

    init() throws {
        folder = try TemporaryFolder()
        _ = try folder.write("wrapper", String(decoding: AgentInstaller.wrapper.bytes, as: UTF8.self))
        _ = try folder.writeScript("site-agent", Self.agent.replacing("TYPE", with: "queue"))
        _ = try folder.writeScript("netfs.sh", Self.agent.replacing("TYPE", with: "netfs"))
    }

    private func run(
        _ action: String,
        _ service: String = "a",
        type: String = "queue",
        spool: String = ".",
        checks: String = ""
    ) throws -> ShellAnswer {
        let variables = [
            "HA_RSCTMP=\(folder.path)", "HA_LOGDIR=\(folder.path)/log", "OCF_RESOURCE_INSTANCE=\(service)-jobs",
            "OCF_RESKEY_rgmanager_directory=\(folder.path)", "OCF_RESKEY_rgmanager_type=\(type)",
            "OCF_RESKEY_rgmanager_service=\(service)", "OCF_RESKEY_id=jobs", "OCF_RESKEY_rgmanager_checks=\(checks)",
            "OCF_RESKEY_parent_mountpoint=\(folder.path)/\(spool)",
        ]
        let command = Shell.line(["env"] + variables + ["bash", "\(folder.path)/wrapper", action])
        return try NodeShell.local.ask([ShellCommand("\(command) 2>&1")])[0]
    }

    private var calls: [String] {
        let bytes = (try? SmallFile.read("\(folder.path)/calls")) ?? []
        return String(decoding: bytes, as: UTF8.self).split(separator: "\n").map(String.init)
    }

    @Test func theAgentGetsWhatRgmanagerGaveIt() throws {
        #expect(
            try ["validate-all", "start", "monitor", "stop", "monitor"].map { try run($0).status } == [0, 0, 0, 0, 7]
        )
        let settings = #"queue:jobs a 2 & "more""#
        #expect(calls == ["start \(settings) 0", "status \(settings) 10", "stop \(settings) 0"])
    }

    @Test(arguments: [
        (4000, "", "10 10"), (6000, "", "20 10"), (4000, "all=3000", "20 10"), (6000, "20=0", "10 10"),
        (4000, "0=60 10=3000", "10 0"),
    ])
    func theDeepestCheckThatIsDueRuns(uptime: Int, checks: String, depths: String) throws {
        #expect(try run("start").status == 0)
        let start = Int(WallClock.now() / 1_000_000_000) - uptime
        _ = try folder.write("rgmanager-wrapper/.a-jobs.checked", "\(start)\n")
        for _ in 0..<2 { #expect(try run("monitor", checks: checks).status == 0) }
        #expect(calls.dropFirst().compactMap { $0.split(separator: " ").last } == depths.split(separator: " "))
    }

    @Test func anAgentRecoversInPlaceAndKnowsItsTimeout() throws {
        let agent = Self.agent.replacing("TYPE", with: "healer")
            .replacing("<actions>", with: "<actions><action name='recover' timeout='2m'/>")
            .replacing("start) touch", with: "recover) echo $OCF_RESKEY_RGMANAGER_meta_timeout >> calls; touch")
        _ = try folder.writeScript("healer.sh", agent)
        #expect(try ["start", "monitor", "monitor"].map { try run($0, type: "healer").status } == [0, 0, 0])
        #expect(calls.map { $0.prefix { $0 != " " } } == ["start", "status", "recover", "120", "status"])
        #expect(try run("monitor", type: "healer", spool: "absent").output.contains("recover of healer.sh failed"))
    }

    @Test(arguments: [("/absent/apache2", 5), ("/bin/sh", 0)])
    func aStockAgentNeedsOneOfItsPrograms(second: String, status: Int32) throws {
        let programs = "declare APACHE_HTTPD=/absent/httpd\n\tdeclare APACHE_HTTPD=\"\(second)\"\n"
        _ = try folder.writeScript("apache.sh", programs + Self.agent.replacing("TYPE", with: "apache"))
        let answer = try run("validate-all", type: "apache")
        #expect(answer.status == status && answer.output.contains("/absent/httpd or /absent/apache2") == (status != 0))
    }

    @Test func aLogThatCannotBeWrittenFailsNoAction() throws {
        _ = try folder.write("log", "no directory")
        #expect(try ["start", "stop"].map { try run($0).status } == [0, 0])
        #expect(calls.map { $0.prefix { $0 != " " } } == ["start", "stop"])
    }

    @Test func anIntervalIsNeverEvaluated() throws {
        #expect(try run("validate-all", checks: "a[$(exit)]=1").status == 6)
    }

    @Test func aProbeAndAStopLeaveAnotherServiceAlone() throws {
        #expect(try run("start", "a").status == 0)
        #expect(try [run("monitor", "b"), run("stop", "b"), run("monitor", "a")].map(\.status) == [7, 0, 0])
        #expect(try [run("status", "b"), run("status", "b", spool: "absent")].map(\.status) == [0, 1])
    }

    @Test func theLastUserUnmountsAShare() throws {
        for (action, service) in [("start", "a"), ("start", "b"), ("stop", "a"), ("monitor", "b"), ("stop", "b")] {
            #expect(try run(action, service, type: "netfs").status == 0)
        }
        #expect(calls.map { $0.prefix { $0 != " " } } == ["start", "start", "status", "stop"])
    }

    @Test func aFailureHasAPlainReasonAndIsNotForgotten() throws {
        let start = try run("start", spool: "absent")
        #expect(start == ShellAnswer(status: 1, output: "ocf-exit-reason:start of site-agent failed: no spool"))
        #expect(try [run("stop", spool: "absent"), run("monitor")].map(\.status) == [1, 1])
        #expect(try [run("validate-all", type: "other"), run("status", type: "other")].map(\.status) == [5, 5])
    }

    @Test func anOldNodeIsAskedThroughTheSameScript() throws {
        let text = """
            <cluster><rm><service name='a'><fs name='f' mountpoint='\(folder.path)'>
            <queue id='jobs' rgmanager_directory='\(folder.path)' note="it's $(x)"/></fs><oracledb name='NONE'/></service></rm></cluster>
            """
        let probes = try ClusterConfDocument(text, file: "").services[0].probes()
        func ask() throws -> [ProbeAnswer] {
            let commands = ["queue in line 2", "oracledb NONE"].compactMap { probes[$0]?.command(text: $0) }
            return try NodeShell.local.ask(commands).map(\.verdict)
        }
        #expect(try ask() == [.no, .no])
        _ = try folder.write("running", "")
        #expect(try ask() == [.yes, .no])
    }

    @Test func servicesShareWhatTheirResourcesControl() throws {
        let text = """
            <cluster><rm><resources><queue name='q'/><volume name='v' device='/dev/sdb'/></resources>
            <service name='a'><script name='x' file='/etc/init.d/app'/><queue ref='q'/><volume ref='v'/>
            <netfs name='m' mountpoint='/srv/'/><ip address='192.0.2.1'/></service>
            <service name='b'><script name='y' file='/etc/rc.d/init.d/app'/><queue ref='q'/><volume ref='v'/>
            <netfs name='n' mountpoint='/srv'/><script name='z' file='/opt/other'/></service></rm></cluster>
            """
        let services = try ClusterConfDocument(text, file: "").services
        let shared = services[0].subjects.filter { services[1].subjects.values.contains($0.value) }
        #expect(Set(shared.keys) == ["script x", "queue q", "netfs m"])
        #expect(Set(services[0].probes().keys).isSuperset(of: shared.keys))
    }

    @Test(arguments: 0..<3 as Range<UInt64>) func anyAgentIsCopiedUnchanged(seed: UInt64) throws {
        var random = RandomSource(seed: seed)
        let contents = [
            (0...UInt8.max).shuffled(using: &random), Array("-n $(x)\nEND-OF-FILE\n".utf8), Array("`x` '\n".utf8), [],
        ]
        let files = contents.enumerated().map {
            AgentInstaller.File("\(AgentInstaller.oldAgents)/it's \($0)/$(a)", mode: $0 == 0 ? 0o755 : 0o600, bytes: $1)
        }
        let script = try folder.write("install", AgentInstaller.text(installing: files))
        let copy = OldAgents.query(directory: folder.path + AgentInstaller.oldAgents)
        let answers = try NodeShell.local.ask([ShellCommand("DESTDIR=\(folder.path) sh \(script)"), copy])
        #expect(OldAgents.files(in: answers[1])?.sorted { $0.path < $1.path } == files)
        let part = answers[1].bytes.prefix(.random(in: 0..<answers[1].bytes.count, using: &random))
        #expect(OldAgents.files(in: ShellAnswer(status: 0, output: part)) == nil)
        #expect(OldAgents.files(in: ShellAnswer(listing: "644 x ./../../../etc/passwd")) == nil)
    }
}
