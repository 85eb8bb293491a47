import Applications
import CmanTools
import UpgradeAgent
import UpgradeDriver
import WireFormat

/// A node's output as `ringbridge upgrade` reads it, a hook's output, and the CIB and the tools' output as its agent
/// does.
struct AgentTarget: FuzzTarget {
    static let seeds = [
        "motd\nringbridge-missing x86_64\n", "ringbridge-running clustat -x\nGet successful.\n Value = <7>\n",
        "Membership state: Cluster-Member\nQuorum: 2\n 1 M a\n2: eth0 inet 10.0.0.1/24 brd\n",
        #"<clustat><groups><group name="db" state_str="started" last_transition="1"/></groups></clustat>"#,
        #"ringbridge-reply {"log":[],"reply":{"failure":{"_0":{"kind":"busy","text":"wait"}}}}"# + "\n",
        """
        <cib><resources><group id="g"><primitive id="a" template="t"><operations id="o">\
        <op name="monitor" interval="P1DT2M" timeout="2min" role="Promoted"/></operations></primitive></group>\
        <template id="t"><operations id-ref="o"/></template></resources></cib>
        """,
        "E: Failed to fetch\nringbridge-update a - 1\nringbridge-updates 1\nringbridge-reboot yes\n",
        "public\n  services: ssh\n  ports: 5404-5412/udp\n\trule port port=\"1\" protocol=\"tcp\" accept\n",
        "*filter\n:INPUT DROP\n:a -\n-A INPUT -i eth+ ! -s 10.0.0.0/8 -j a\n-A a -p tcp --dport 1:80 -j ACCEPT\n",
        "default via 10.0.0.1 dev eth0\n10.1.0.0/16 dev eth1\n",
        "May 1 03:04:05.678 Initiating stop operation a_stop_0 on n (a_stop_0 on n) confirmed: ok\n",
        "row|150008|f|on||ANY 1 (*)\nrow|streaming|quorum|0|9.5|node2\n",
        "exists device disk:Inconsistent\nexists peer-device replication:SyncTarget out-of-sync:4\n",
        "wsrep_cluster_size\t2\nHADR_STATE = PEER\nmode: primary\nlibc6:amd64 2.36 install ok installed\n",
        "  san wz--nc\n  san mirror\n  san /dev/drbd0\nr0 Primary/Secondary\n/dev/san/a /a\\040b gfs2 rw 0 0\n",
        "device busy /dev/sda 1-2\ntable free /dev/sdb a:b\nmount a:b\nmapping a-b\nend\n",
        "mysqld  Ver 10.11.6-MariaDB for Linux\nend\n",
        "\0\0\0\u{2}ab\u{1}\0\0\u{2}{}",
        "0.000 open*\n0.400 403\n0.5\n",
        "manager 7\nsocket 0a000001 1538\nprocess 9 postgres\nmount 0\nunit a.service\n",
        "uuid;node1,b\n/dev/sda: LABEL=\"a\" UUID=\"b\"\npostgresql 8.4 26 postgres /m/data\n26 postgres /m\n",
        "listen_addresses = '*' # a\nListen [::1]:80\nInclude conf.d/*.conf\n",
        "ocf-exit-reason:no\n(a:b) returned 5 (not installed: no)",
        "pgsql(db)[1]: ERROR: no\ndb_start_0 error output [ a ]",
        #"<lrm_rsc_op operation="start" operation_key="a_start_0" on_node="n" call-id="7" exec-time="25"/>"#,
        #"<g><s><action_set><rsc_op operation="stop" on_node="n"><primitive id="a"/></rsc_op></action_set></s></g>"#,
    ]

    func run(_ input: UnsafeRawBufferPointer) {
        var output = AgentOutput()
        try? output.append(input)
        var frames = ArchiveFrames()
        var count = 0
        for piece in [input.prefix(input.count / 2), input.dropFirst(input.count / 2)] {
            try? frames.read(Array(piece)) { count += $0.count }
        }
        precondition(count + (frames.summary?.count ?? 0) <= input.count)
        let text = String(decoding: input, as: UTF8.self)
        _ = try? ResourceCatalog(cib: text)
        _ = try? ResourceOperation.list(history: text)
        _ = try? ResourceOperation.list(graph: text)
        _ = TransitionLog(text)
        _ = PortRound.count(in: text)
        _ = Listener.list(text, mounts: ["/m"])
        _ = ServiceFacts(everyOutput: text)
        _ = DeviceReport(text)
        _ = TestStart.Result(output: text)
        _ = StorageSample.archive(in: ShellAnswer(status: 0, output: input))
        _ = Waiver(parsing: text)
        _ = MySQLServers.format(in: text)
        _ = MySQLServers.parameters(in: ShellAnswer(listing: text))
        _ = PostgresSettings(text)
        _ = ApacheDirectives(text)
        _ = AgentMessages.exitReason(in: text)
        _ = AgentMessages.lastError(of: "db", in: text.split(separator: "\n").map(String.init))
        _ = FencingHistory.seconds(from: text)
        _ = HookOutput(text).quotation
        _ = CmanStatus(text).membership(nodes: text)
        _ = CmanOutput.services(clustat: text)
        _ = CmanOutput.addresses(text)
        _ = ShellAnswer(status: 127, output: input).reason
        _ = MissingProgram.explaining(text)
        let answer = ShellAnswer(listing: text)
        _ = try? CCSD.answer(answer)
        _ = try? StorageSurvey(answers: StorageSurvey.queries.map { _ in answer })
        _ = try? CmanReport(of: .kernel, answers: CmanReport.queries(for: .kernel).map { _ in answer }) { _ in nil }
        _ = SystemService.list(properties: text)
        _ = PackageInventory(listing: text)
        _ = PackageFiles.owners(listing: text)
        _ = FirewallZone(name: "public", listing: text) { _ in String(text.prefix(200)) }
        let lines = text.split(separator: "\n").map(String.init)
        for family in [IPAddress.Family.ipv4, .ipv6] {
            _ = PacketFilter(rules: lines, routes: ["default dev eth0"], of: family).networks(reaching: 80)
            _ = PacketFilter(rules: ["*filter", "-A INPUT -i eth0 -j DROP"], routes: lines, of: family).networks(
                reaching: 80
            )
        }
        _ = ApplicationOutput.acceptances(of: text)
    }
}
