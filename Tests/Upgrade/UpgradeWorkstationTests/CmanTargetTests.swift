import CmanConversion
import CmanTools
import PacemakerPreflight
import Reporting
import TestSupport
import Testing
import UpgradeDriver

@testable import UpgradeWorkstation

/// Whether a converted cluster fits its new systems.
@Suite struct CmanTargetTests {
    private static let gfs2 = "<clusterfs name='g' device='/dev/sdb' mountpoint='/g' fstype='gfs2'/>"
    private static let xfs = "<fs name='f' device='/dev/sdb' mountpoint='/f' fstype='xfs'/>"
    private static let script = "<script name='s' file='/etc/init.d/s'/>"

    private func convert(_ resources: String, for release: String? = nil, agent: String = "apc") throws
        -> ClusterConversion
    {
        let text = """
            <cluster name='c' config_version='1'><clusternodes><clusternode name='n' nodeid='1'>
            <fence><method name='1'><device name='d'/></method></fence></clusternode></clusternodes>
            <fencedevices><fencedevice name='d' agent='fence_\(agent)'/></fencedevices>
            <rm><service name='a'>\(resources)</service></rm></cluster>
            """
        var request = ConversionRequest()
        request.target = ConversionTarget(release: release)
        return try ClusterConversion(text: text, file: "cluster.conf", request: request)
    }

    private func findings(_ resources: String, for release: String?, agent: String = "apc") throws -> [Finding] {
        let text = try convert(resources, for: release, agent: agent).files[.cib] ?? ""
        return TargetChecks(try PacemakerCIB(text: text, file: "cib.xml"), route: .converted).findings(for: release)
    }

    @Test(
        arguments: [
            (gfs2, "rhel-10", .critical, "Resilient Storage"), (gfs2, "rhel-9", .passed, "RHEL 9"),
            (xfs, "rocky-10.1", .critical, "version 4"), (xfs, "rhel-7", .critical, "corosync 2"),
            ("<drbd name='d' resource='r'/>", "debian-11", .critical, "needs 2.1"),
            (script, "sles-16", .notice, "SLES 16"), (script, "rhel-9", .warning, "initscripts"),
            (xfs + script, "rhel-8", .warning, "SELinux"), (xfs + script, "debian-13", .passed, "Debian 13"),
            ("<lvm name='v' vg_name='v'/>", "rhel-9", .warning, "lvmdevices --adddev"),
            (gfs2, nil, .warning, "would not work on RHEL 10;"), ("", "fedora-44", .notice, "not in the table"),
        ] as [(String, String?, Finding.Severity, String)]
    )
    func theReleaseIsLookedUp(resources: String, release: String?, severity: Finding.Severity, text: String) throws {
        let worst = try #require(try findings(resources, for: release).min { $0.severity < $1.severity })
        let lines: [String] = [worst.sentence] + worst.details
        #expect(worst.severity == severity && lines.joined().contains(text), "\(lines)")
    }

    @Test func aDroppedFenceAgentNamesTheOption() throws {
        let finding = try findings("", for: "rhel-9", agent: "drac")[0]
        #expect(finding.severity == .critical && finding.sentence.contains("--fencing"))
    }

    @Test func theCIBOfPacemakerOnCmanIsChecked() throws {
        let text = """
            <cib validate-with='pacemaker-1.1'><configuration><nodes><node id='n1' uname='n1'/></nodes><resources>
            <primitive id='vg' class='ocf' provider='heartbeat' type='LVM'/></resources></configuration></cib>
            """
        let checks = TargetChecks(try PacemakerCIB(text: text, file: "cib.xml"), route: .downtime)
        #expect(checks.findings(for: "rhel-9").filter { $0.severity == .critical }.map(\.subject) == ["cib", "agents"])
    }

    @Test func aCorrectionOnAnyNodeIsFound() throws {
        func copy(_ text: String) -> [AgentInstaller.File] { [.init("/a.sh", mode: 0o755, bytes: Array(text.utf8))] }
        func find(_ first: String, _ second: String) throws -> [AgentInstaller.File] {
            let installer = AgentInstaller.text(installing: copy("a\nb\n"))
            return try AgentCorrections.find(in: ["n1": copy(first), "n2": copy(second)], installers: installer)
        }
        #expect(try find("a\nb\n", "a\nb\n") == [])
        #expect(try find("a\n", "a\nb\n") == copy("a\n"))
        #expect(try find("b\n", "b\n") == copy("b\n"))
        #expect(try AgentCorrections.find(in: ["n1": copy("of a package")], installers: "") == [])
        #expect(throws: DriverFinding.self) { try find("a\n", "b\n") }
    }

    @Test func aRunningServerIsMeasured() throws {
        let folder = try TemporaryFolder()
        let query = MySQLServers.query(about: "db", pidDirectory: folder.path)
        #expect(try NodeShell.local.ask([query])[0].verdict.cause?.contains("names no process") == true)
        let imports = "import os, socket, subprocess, sys"
        // The server lives as long as the query, which is its child.
        let server = """
            \(imports)
            os.chdir(sys.argv[1])
            os.mkdir("mysql")
            listener = socket.socket(socket.AF_UNIX)
            listener.bind(sys.argv[1] + "/s")
            listener.listen(1)
            with open("mysql:db.pid", "w") as file: file.write("%d\\n" % os.getpid())
            subprocess.call(["sh", "-c", sys.argv[2]])
            """
        let script = "\(NodeScript.library(of: query.libraries))\n\(query.script)"
        let answer = try NodeShell.local.ask([ShellCommand(python: server, [folder.path, script])])[0]
        let parameters = try #require(MySQLServers.parameters(in: answer), "\(answer.output)")
        #expect(parameters["datadir"] == folder.path && parameters["socket"] == "\(folder.path)/s")
    }

    @Test(arguments: Array(" ;$`'\"\n"))
    func aPathThatAShellWouldReadIsNotPassedOn(character: Character) {
        #expect(MySQLServers.parameters(in: ShellAnswer(listing: "/a\(character)b\n/s\nmysql\nmysql")) == nil)
    }
}
