import CmanConversion
import CmanTools
import DaemonQueries
import EngineKit
import Glibc
import LinuxRuntime
import Masking
import Reporting
import TestSupport
import Testing
import UpgradeDriver

@testable import UpgradeWorkstation

/// Each `canary` is a secret of the configuration.
@Suite struct ConfiguredSecretTests {
    private static let clusterConf = """
        <cluster name="shop" config_version="1"><totem token="21000"/><clusternodes>
        <clusternode name="oak" nodeid="1"><fence><method name="1"><device name="a"/></method></fence></clusternode>
        <clusternode name="elm" nodeid="2"><fence><method name="1"><device name="b" port="1"/></method></fence>
        </clusternode></clusternodes><fencedevices>
        <fencedevice name="a" agent="fence_ipmilan" ipaddr="a" login="admin" passwd="canary 'ipmi' &lt;1"/>
        <fencedevice name="b" agent="fence_apc_snmp" ipaddr="b" community="canary-snmp"/></fencedevices>
        <rm><service name="till"><netfs name="share" host="files" export="/shop" mountpoint="/srv/shop" fstype="cifs"
        options="username=shop,password=canary-cifs,uid=5"/>
        <mysql name="db" config_file="/etc/my.cnf" mysqld_options="--report-password=canary-mysql"/></service></rm>
        </cluster>
        """

    @Test func aHookThatPrintsThemWithoutAMarkerIsMasked() throws {
        let cib =
            #"<cib><nvpair name="replication_passwd" value="canary-cib"/><nvpair name="user" value="shop"/></cib>"#
        let values = [Self.clusterConf, cib].flatMap { ConfiguredSecrets.values(in: Array($0.utf8)) }
        #expect(values.filter { !$0.hasPrefix("canary") } == [])
        Secrets.learn(values)
        let output = HookOutput("Error: canary 'ipmi' <1 canary-snmp, (canary-cifs) canary-mysql canary-cib for shop")
        #expect(output.quotation == "Error: *** ***, (***) *** *** for shop")
    }

    @Test func noneIsAnArgumentOfTheSurvey() throws {
        let conf = Self.clusterConf.replacing("</service>", with: #"<own name="x" api_key="canary"/></service>"#)
        let document = try ClusterConfDocument(conf, file: "cluster.conf")
        let cib = try CIBElement(
            """
            <cib><primitive id="f" class="stonith" type="fence_apc"><instance_attributes>
            <nvpair name="passwd_script" value="/bin/echo canary"/></instance_attributes></primitive></cib>
            """
        )
        let services = RecordedService.all(in: UpgradePlan(id: "test", method: .cutover), document: document, cib: cib)
        let arguments = services.flatMap { $0.arguments(isRunning: true, earlier: nil) }
        #expect(arguments.filter { $0.contains("canary") } == [])
        #expect(Set(arguments).isSuperset(of: ["value=/etc/my.cnf", "value=/bin/echo"]))
    }

    /// The script's PATH has no other program, and so none that could get a secret.
    @Test func noneIsAnArgumentInThePcsCommands() throws {
        let conversion = try ClusterConversion(
            text: Self.clusterConf,
            file: "cluster.conf",
            bridge: BridgeRequest(),
            request: ConversionRequest()
        )
        let folder = try TemporaryFolder()
        _ = try folder.writeScript("pcs", #"printf '%s\n' "$*""#)
        _ = try folder.writeScript("cibadmin", #"printf '%s\n' "$*"; /bin/cat >> "$CIB_file""#)
        let script = try folder.write("commands", try #require(conversion.files[.commands]))
        let command = ["PATH=\(folder.path)", "/bin/sh", script, "\(folder.path)/cib"]
        let arguments = try ClusterTool.output(of: "env", command, timeout: .seconds(60))
        #expect(arguments.contains("username=admin"))
        #expect(arguments.split(separator: "\n").filter { $0.contains("canary") } == [])
        let pairs = try CIBElement("<a>\(String(decoding: SmallFile.read("\(folder.path)/cib"), as: UTF8.self))</a>")
        let values = pairs.children.compactMap { $0["value"] }
        #expect(values.contains("canary 'ipmi' <1"))
        for word in ["snmp", "cifs", "mysql"] { #expect(values.contains { $0.contains("canary-\(word)") }) }
    }
}

@Suite(.slow, .enabled(if: geteuid() == 0, "the mock systems need root")) struct NewSystemLeakTests {
    private static let nodes = ["10.0.0.1", "10.0.0.2"]

    /// Returns a shop whose old nodes have `rules` before they reject the rest.
    private func shop(rules: [String]?) throws -> RecordedShop {
        let shop = try RecordedShop(ports: [7000])
        if let rules {
            let lines = ["*filter", ":INPUT ACCEPT [0:0]"] + rules.map { "-A INPUT \($0)" } + ["-A INPUT -j REJECT"]
            let tool = Shell.line(["put", "/usr/local/bin/iptables-save", "#!/bin/sh", "cat /tmp/rules"])
            try shop.elm.must("\(tool); \(Shell.line(["put", "/tmp/rules"] + lines))")
        }
        try #require(try shop.record() == [:])
        return shop
    }

    /// The sources for which the stand-in of firewalld has opened `port`.
    private func sources(of port: String, on system: MockSystem) -> [String] {
        let options = (system["/tmp/calls"] ?? "").replacing("\n", with: " ").split(separator: " --")
        let (number, transport) = (port.dropLast(4), port.suffix(3))
        return options.compactMap { option in
            if option.hasPrefix("add-port=\(port)") { return "any" }
            guard option.contains("port port=\"\(number)\" protocol=\"\(transport)\" accept") else { return nil }
            return option.split(separator: " ").filter { $0.hasPrefix("address=") }
                .map { $0.dropFirst("address=\"".count).dropLast() }.joined(separator: " to ")
        }
    }

    @Test(
        arguments: [
            (nil, ["any"]), (["-p tcp --dport 7000 -j ACCEPT"], ["any"]), ([], nodes),
            (["-s 192.0.2.0/24 -p tcp --dport 7000 -j ACCEPT"], ["192.0.2.0/24"] + nodes),
            (["-d 10.0.0.80 -p tcp --dport 7000 -j ACCEPT"], ["0.0.0.0/0 to 10.0.0.80"] + nodes),
        ] as [([String]?, [String])]
    )
    func aPortIsOpenedToNoMoreSourcesThanBefore(rules: [String]?, expected: [String]) throws {
        let shop = try shop(rules: rules)
        #expect(try shop.recorder.firewallFindings(accepting: []).isEmpty)
        let answer = try shop.prepare()
        #expect(answer.status == 0, "\(answer.output)")
        #expect(!answer.output.contains("firewall"))
        #expect(sources(of: "7000/tcp", on: shop.new) == expected)
        #expect(sources(of: "5405/udp", on: shop.new) == Self.nodes)
    }

    @Test func rulesThatCannotBeCarriedOverFailThePlanAndStayClosed() throws {
        let shop = try shop(rules: ["-s 10.9.0.0/16 -j ACCEPT", "-m set --match-set shops src -j ACCEPT"])
        #expect(try shop.recorder.firewallFindings(accepting: []).map(\.severity) == [.critical])
        let waiver = try #require(Waiver(parsing: "firewall:rules-of-elm"))
        #expect(try shop.recorder.firewallFindings(accepting: Waivers([waiver])).map(\.severity) == [.warning])
        let output = try shop.prepare().output
        #expect(output.contains("rules for 7000/tcp are not carried over in full"))
        #expect(!output.contains("The system is prepared"))
        #expect(sources(of: "7000/tcp", on: shop.new) == ["10.9.0.0/16"] + Self.nodes)
    }

    @Test func aFindingAboutSeveralFirewallsAppearsOnce() throws {
        let shop = try shop(rules: ["-m set --match-set shops src -j ACCEPT"])
        var records = try shop.recorder.store.records(of: ["elm", "oak"])
        records["elm"]?.survey.firewall?.hasWrappers = true
        let firewall = records["elm"]?.survey.firewall
        records["oak"]?.survey.firewall = firewall
        for (node, record) in records { try shop.recorder.store.save(record, of: node) }
        let findings = try shop.recorder.firewallFindings(accepting: [])
        try #require(findings.map(\.severity) == [.warning, .critical])
        #expect(findings.allSatisfy { $0.summary.contains("of elm and oak") })
        #expect(findings[1].remedy?.contains("rules-of-elm --accept firewall:rules-of-oak") == true)
    }

    @Test func wrappersFailThePlanIfAServiceObeysThem() throws {
        let shop = try shop(rules: nil)
        try shop.elm.must("put /etc/hosts.deny 'ALL: ALL'")
        try #require(try shop.record(["elm"]) == [:])
        #expect(try shop.recorder.firewallFindings(accepting: []).map(\.severity) == [.warning])
        var record = try #require(try shop.recorder.store.records(of: ["oak"])["oak"])
        record.survey.services["service:till"]?.processFacts.append("mapped /lib64/libwrap.so.0.7.6")
        try shop.recorder.store.save(record, of: "oak")
        #expect(try shop.recorder.firewallFindings(accepting: []).map(\.severity) == [.critical])
        let waiver = try #require(Waiver(parsing: "firewall:wrappers-of-elm"))
        #expect(try shop.recorder.firewallFindings(accepting: Waivers([waiver])).map(\.severity) == [.warning])
    }

    @Test func aNewSystemWithoutAFirewallIsNotPrepared() throws {
        let shop = try shop(rules: ["-s 10.9.0.0/16 -j ACCEPT"])
        try shop.new.must("rm /usr/local/bin/firewall-offline-cmd")
        let output = try shop.prepare().output
        #expect(output.contains("everybody can reach 7000/tcp"))
        #expect(!output.contains("The system is prepared"))
        func lacksFirewall(printing rules: String) throws -> Bool {
            try shop.new.must("put /usr/local/bin/iptables-save '#!/bin/sh' \"printf '*filter\\n\(rules)\\n'\"")
            try shop.new.must("chmod +x /usr/local/bin/iptables-save")
            return try shop.later.lacks(of: "elm", for: nil).contains { $0.text.contains("could reach 7000/tcp") }
        }
        #expect(try lacksFirewall(printing: ":INPUT ACCEPT\\n:FORWARD DROP"))
        #expect(try !lacksFirewall(printing: ":INPUT ACCEPT\\n-A INPUT -j own\\n-A own -j REJECT"))
    }

    @Test(arguments: [
        ("-A INPUT -p udp --dport 69 -j DROP", true), ("-A INPUT -j own\n-A own -p tcp --dport 9 -j REJECT", true),
        ("-A own -j REJECT\n-A FORWARD -j own", false), ("-A INPUT -j own\n-A own -j INPUT", false),
    ])
    func aRuleForAnUnknownPortNeedsAFirewallToo(rules: String, isNeeded: Bool) {
        let lines = ["*filter", ":INPUT ACCEPT", ":own -"] + rules.split(separator: "\n").map(String.init)
        let firewall = SystemSurvey.Firewall(ipv4: .init(rules: lines), ipv6: .init(rules: []), nfsPorts: [:])
        let plan = UpgradePlan(id: "test", method: .cutover)
        let service = RecordedService(name: "service:tftp", nodes: ["elm"])
        #expect(
            PortOpenings(of: "elm", in: plan, services: [service], firewall: firewall).restricted.isEmpty != isNeeded
        )
    }

    @Test func eachPortOfNFSFollowsTheRulesOfItsOldNumber() throws {
        var service = RecordedService(name: "service:files", nodes: ["elm"])
        service.servesNFS3 = true
        let rules = ["-s 10.1.0.0/16 -p tcp -m multiport --dports 111,2049", "-s 10.2.0.0/16 -p udp --dport 892"]
        let lines = ["*filter", ":INPUT DROP"] + rules.map { "-A INPUT \($0) -j ACCEPT" }
        let firewall = SystemSurvey.Firewall(
            ipv4: .init(rules: lines),
            ipv6: .init(rules: []),
            nfsPorts: ["MOUNTD_PORT": 892]
        )
        let plan = UpgradePlan(id: "test", method: .cutover)
        let openings = PortOpenings(of: "elm", in: plan, services: [service], firewall: firewall).all
        #expect(
            openings.flatMap { opening in opening.sources.map { "\(opening.name) \($0)" } } == [
                "111/tcp 10.1.0.0/16", "2049/tcp 10.1.0.0/16", "892/udp 10.2.0.0/16",
            ]
        )
    }

    @Test func theSitesOwnPortsOfNFSStayAndNoOtherTakesOne() {
        var service = RecordedService(name: "service:files", nodes: ["elm"])
        service.servesNFS3 = true
        let plan = UpgradePlan(id: "test", method: .cutover)
        let variables = ["MOUNTD_PORT", "STATD_PORT", "LOCKD_TCPPORT", "LOCKD_UDPPORT", "STATD_OUTGOING_PORT"]
        var random = RandomSource(seed: 1)
        for _ in 0..<100 {
            let numbers = ([20048, 662, 663, 32803, 32769, 892, 4001] as [UInt16]).shuffled(using: &random)
            let fixed = Dictionary(
                uniqueKeysWithValues: zip(variables, numbers).filter { _ in Bool.random(using: &random) }
            )
            let firewall = SystemSurvey.Firewall(ipv4: .init(rules: []), ipv6: .init(rules: []), nfsPorts: fixed)
            let openings = PortOpenings(of: "elm", in: plan, services: [service], firewall: firewall)
            let settings = [["mountd", "port"], ["statd", "port"], ["lockd", "port"], ["lockd", "udp-port"]]
            let ports = settings.flatMap { setting in Set(openings.all.filter { $0.setting == setting }.map(\.port)) }
            let chosen = ports + [openings.outgoingPort].compactMap(\.self)
            #expect(ports.count == settings.count)
            #expect(Set(chosen).count == chosen.count)
            #expect(Dictionary(uniqueKeysWithValues: zip(variables, chosen)).filter { fixed[$0.key] != nil } == fixed)
        }
    }

    @Test func finishTakesTheSecretsToTheWorkstationBeforeItRemovesThem() throws {
        let shop = try shop(rules: nil)
        try #require(try shop.prepare().status == 0)
        let kept = "/var/lib/cluster-preparation/replaced/1/shadow"
        try shop.new.must(
            """
            put \(kept) \(RecordedShop.secret); put /opt/.cluster-preparation/replaced/a b
            echo 'mount --bind /opt /opt' >> /boot.sh
            """
        )
        var cramped = shop.later
        cramped.store.reserve = 1 << 60
        #expect(throws: DriverFinding.self) { try cramped.collectLeftovers(of: "elm") }
        #expect(shop.new[kept] != nil)

        let archive = try #require(try shop.later.collectLeftovers(of: "elm"))
        func saved() throws -> String {
            let members = [".\(kept)", "./opt/.cluster-preparation/replaced/a"]
            return try ClusterTool.output(of: "tar", ["-xOf", archive] + members, timeout: .seconds(60))
        }
        #expect(try saved() == "b\n\(RecordedShop.secret)\n")
        #expect(try shop.new.must("find /var /opt -name '*cluster-preparation'") == "")
        #expect(try shop.later.collectLeftovers(of: "elm") == nil)
        // As after a removal that was interrupted.
        try shop.new.must("mkdir /var/lib/cluster-preparation")
        #expect(try shop.later.collectLeftovers(of: "elm") != archive)
        #expect(try saved() == "b\n\(RecordedShop.secret)\n")
    }

    /// The old group `till` has the id of the new system's `sudo`.
    @Test func finishTakesTheSharedFilesFromAGroupThatHasTheirOldID() throws {
        let shop = try shop(rules: nil)
        try #require(try shop.prepare().status == 0)
        #expect(try shop.later.regroupSharedFiles(on: ["elm"]).map { $0.contains("no node has /srv/shared") } == [true])
        try shop.new.must(
            """
            put /boot.sh 'hostname elm'; cd /srv/shared
            install -d -o 27 -g 27 -m 770 books; install -o 27 -g 27 -m 660 /dev/null books/ledger
            install -o 0 -g 27 -m 660 /dev/null books/admins; install -o 27 -g 27 -m 660 /dev/null /opt/outside
            ln -s /opt/outside books/link; chown -h 27:27 books/link
            """
        )
        #expect(try shop.later.regroupSharedFiles(on: ["elm"]).map { $0.contains("2 shared files") } == [true])
        let groups = try shop.new.must("cd /srv/shared; stat -c '%G %a' books books/ledger books/admins /opt/outside")
        #expect(groups == "root 770\nroot 660\nsudo 660\nsudo 660\n")
    }
}
