import CmanTools
import DaemonQueries
import EngineKit
import Glibc
import Testing
import UpgradeDriver

@testable import UpgradeAgent

/// The checks of a new system against a service. The tools' output is that of Debian's.
@Suite struct NewSystemTests {
    private static let mount = ConfiguredResource(
        id: "fs",
        standard: "ocf",
        type: "Filesystem",
        parameters: ["directory": "/var/lib/pgsql/", "device": "/dev/sdb1"]
    )

    private func resource(_ type: String, _ parameters: [String: String] = [:]) -> ConfiguredResource {
        ConfiguredResource(id: "r", standard: "ocf", type: type, parameters: parameters)
    }

    /// A command that `outputs` lacks fails.
    private func system(_ outputs: [String: String] = [:], files: [String: String] = [:]) -> NodeSystem {
        let outputs = outputs.merging(["getent passwd -- postgres": "postgres:x:26:26::/:/bin/sh\n"]) { own, _ in own }
        var system = NodeSystem()
        system.run = { words, _ in outputs[words.joined(separator: " ")].map { (0, $0) } ?? (2, "") }
        system.text = { files[$0] }
        system.link = { $0 == "/etc/app" ? "../var/lib/pgsql/app" : nil }
        system.paths = { pattern in files.keys.sorted().filter { fnmatch(pattern, $0, FNM_PATHNAME) == 0 } }
        return system
    }

    private func mismatches(of resource: ConfiguredResource, on system: NodeSystem, _ facts: ServiceFacts) -> [String] {
        let members = [resource, Self.mount]
        let storage = AbsentStorage(of: members, on: system)
        return ResourceFitness(system: system, storage: storage, facts: facts, members: members)
            .mismatches(of: resource).map(\.text)
    }

    private func database(_ version: String) -> ServiceFacts {
        var facts = ServiceFacts()
        let directory = ServiceFacts.Directory("/var/lib/pgsql/data", uid: 26, user: "postgres")
        facts.databases = [.init(.postgresql, version: version, in: directory)]
        facts.privateDirectories = [directory]
        return facts
    }

    // MARK: Boot

    @Test(
        arguments: [
            (nil, true), (#"["root","vg_db"]"#, true), (#"["@pacemaker"]"#, true), (#"["vg_db/data"]"#, true),
            (#"["@node1"]"#, true), (#"["root","@node2"]"#, false), ("[]", false),
        ] as [(String?, Bool)]
    )
    func volumeListMustKeepASharedGroupInactive(list: String?, isFault: Bool) {
        var outputs = [
            "lvm lvs --noheadings -o vg_tags,lv_tags vg_db": "      node1\n",
            "lvm vgs --noheadings -o vg_name": "  root\n  vg_db\n  vg_files\n",
        ]
        outputs["lvm dumpconfig activation/volume_list"] = list.map { "volume_list=\($0)\n" }
        let causes = BootStart(system: system(outputs), sharedGroups: ["vg_db", "vg_files"])
            .causes(for: resource("LVM-activate", ["vgname": "vg_db", "vg_access_mode": "tagging"]))
        #expect(causes.map { $0.contains(#"`volume_list = [ "root" ]`"#) } == (isFault ? [true] : []))
    }

    @Test(arguments: [26, 56]) func theDLMNeedsItsVersionOfPacemakersLibrary(installed: Int) {
        let library = "/usr/lib/x86_64-linux-gnu/libstonithd.so"
        let outputs = ["grep -ao libstonithd[.]so[.][0-9][0-9]* /usr/sbin/dlm_stonith": "libstonithd.so.26\n"]
        let system = system(outputs, files: ["\(library).\(installed)": "", "\(library).\(installed).0.0": ""])
        let mount = resource("Filesystem", ["fstype": "gfs2", "directory": "/www"])
        let found = mismatches(of: mount, on: system, ServiceFacts())
        #expect(found.map { $0.hasSuffix("`ln -s \(library).56 \(library).26`") } == (installed == 26 ? [] : [true]))
    }

    @Test(arguments: [(false, "not checked: /usr/sbin/dlm_stonith"), (true, "dlm_stonith needs libstonithd.so.26")])
    func theDLMDoesNotPassWithoutItsFencer(hasProgram: Bool, start: String) {
        let outputs = ["grep -ao libstonithd[.]so[.][0-9][0-9]* /usr/sbin/dlm_stonith": "libstonithd.so.26\n"]
        let volumes = resource("LVM-activate", ["vgname": "san", "vg_access_mode": "lvmlockd"])
        let found = mismatches(of: volumes, on: system(hasProgram ? outputs : [:]), ServiceFacts())
        #expect(found.map { $0.hasPrefix(start) } == [true])
    }

    @Test(arguments: [false, true]) func aLocalLibraryCountsOnlyIfTheLoaderKnowsIt(isCached: Bool) {
        var outputs = ["grep -ao libstonithd[.]so[.][0-9][0-9]* /usr/sbin/dlm_stonith": "libstonithd.so.26\n"]
        if isCached {
            outputs["ldconfig -p"] = "\tlibstonithd.so.26 (libc6,x86-64) => /usr/local/lib/libstonithd.so.26\n"
        }
        let system = system(outputs, files: ["/usr/local/lib/libstonithd.so.26": ""])
        let mount = resource("Filesystem", ["fstype": "gfs2", "directory": "/www"])
        #expect(mismatches(of: mount, on: system, ServiceFacts()).isEmpty == isCached)
    }

    @Test(
        arguments: [
            (nil, 0, true), ("", 0, true), ("A notice\nenabled\n", 1, false), ("A notice\ndisabled\n", 0, false),
        ] as [(String?, Int, Bool)]
    )
    func onlySystemctlCanCallAScriptDisabled(output: String?, count: Int, isUnknown: Bool) {
        let system = system(
            ["systemctl is-enabled -- shop": output].compactMapValues(\.self),
            files: ["/etc/init.d/shop": ""]
        )
        let script = ConfiguredResource(id: "r", standard: "lsb", type: "shop")
        #expect(BootStart(system: system, sharedGroups: []).causes(for: script).count == count)
        #expect((system.takeFailures() != nil) == isUnknown)
    }

    @Test(
        arguments: [(nil, "useradd"), ("Notice: a:b\nshop:x:9:9::/:\n", "usermod"), ("", nil)] as [(String?, String?)]
    )
    func theOwnerOfTheDataNeedsItsAccount(entry: String?, tool: String?) {
        var facts = ServiceFacts()
        facts.privateDirectories = [.init("/var/lib/pgsql/orders", uid: 501, user: "shop")]
        let system = system(["getent passwd -- shop": entry].compactMapValues(\.self))
        let found = mismatches(of: resource("script"), on: system, facts)
        #expect(found.map { $0.contains("`\(tool ?? "") -u 501 shop`") } == (tool == nil ? [] : [true]))
        #expect((system.takeFailures() != nil) == (tool == nil))
    }

    @Test func aToolThatFailsIsNoted() {
        let system = system()
        let volumes = resource("LVM-activate", ["vgname": "vg_db", "vg_access_mode": "tagging"])
        #expect(BootStart(system: system, sharedGroups: ["vg_db"]).causes(for: volumes).isEmpty)
        #expect(system.takeFailures()?.map { $0.hasPrefix("`lvm lvs") } == [true] && system.takeFailures() == nil)
        _ = mismatches(of: resource("pgsql"), on: system, database("9.2"))
        #expect(system.takeFailures() == ["`/usr/bin/pg_ctl --version` exits with 2"])
    }

    @Test(arguments: [("defaults", 1), ("noauto", 0), ("noauto,x-systemd.automount", 1)])
    func fstabMustNotMountIt(options: String, count: Int) {
        let fstab = "# /dev/sdb1 /var/lib/pgsql ext4 defaults\n/dev/sdb1\t/var/lib/pgsql ext4 \(options) 0 2\n"
        let boot = BootStart(system: system(files: ["/etc/fstab": fstab]), sharedGroups: [])
        #expect(boot.causes(for: Self.mount).count == count)
    }

    @Test(arguments: [("auto", "5432", 1), ("# auto\nmanual", "5432", 0), ("auto", "5433", 0)])
    func debiansUnitCountsOnlyIfItStartsSuchADatabase(mode: String, port: String, count: Int) {
        let files = [
            "/etc/postgresql": "", "/etc/postgresql/15/main/start.conf": mode,
            "/etc/postgresql/15/main/postgresql.conf": "port = \(port)\t# (change requires restart)",
        ]
        let outputs = [
            "systemctl is-enabled -- postgresql": "enabled\n", "systemctl is-enabled -- apache2": "enabled\n",
        ]
        let boot = BootStart(system: system(outputs, files: files), sharedGroups: [])
        #expect(boot.causes(for: resource("pgsql")).count == count)
        #expect(boot.causes(for: resource("apache")).first?.hasSuffix("`systemctl disable --now apache2`") == true)
    }

    @Test(arguments: [
        ("ExecStart=/usr/bin/pg_ctl start -D/var/lib/pgsql/data/", 2),
        ("Environment=PGDATA=/var/lib/pgsql/data\nExecStart=/usr/pgsql-15/bin/postmaster", 2),
        ("User=postgres\nExecStart=/usr/bin/pg_basebackup -D /var/lib/pgsql/data", 0),
        ("ExecStart=/usr/bin/pg_ctl start -D /srv/other\n# /var/lib/pgsql/data", 0),
    ])
    func aStartupOfTheSitesOwnIsFoundByItsCommand(text: String, count: Int) {
        let files = ["/etc/systemd/system/multi-user.target.wants/shop.service": text, "/etc/rc.local": text]
        #expect(BootStart(system: system(files: files), sharedGroups: []).causes(for: resource("pgsql")).count == count)
    }

    // MARK: Data and settings

    @Test(arguments: [("/var/www/html", 1), ("/var/lib/pgsql/www2", 0), ("/etc/app", 0)])
    func apacheMustServeFromTheServicesStorage(root: String, count: Int) {
        var facts = ServiceFacts()
        facts.settings["/etc/httpd/conf/httpd.conf"] = "DocumentRoot \"/var/lib/pgsql/www\""
        let system = system(files: ["/a.conf": "Listen 80\nDocumentRoot \(root)"])
        #expect(mismatches(of: resource("apache", ["configfile": "/a.conf"]), on: system, facts).count == count)
    }

    @Test(
        arguments: [(26, "15", nil), (100, "15", "usermod -u 26 postgres"), (26, "8.4", "PostgreSQL 8.4")]
            as [(Int, String, String?)]
    )
    func theDataMustFitTheUserAndTheVersion(uid: Int, version: String, fault: String?) {
        let system = system(
            [
                "getent passwd -- postgres": "postgres:x:\(uid):26::/var/lib/postgresql:/bin/bash\n",
                "/usr/bin/pg_ctl --version": "pg_ctl (PostgreSQL) 15.18 (Debian 15.18-0+deb12u1)\n",
            ],
            files: ["/usr/bin/pg_ctl": ""]
        )
        // A script of the site's own may start it too.
        for type in ["pgsql", "script"] {
            let found = mismatches(of: resource(type), on: system, database(version))
            #expect(found.map { $0.contains(fault ?? "?") } == (fault == nil ? [] : [true]), "\(found)")
        }
    }

    @Test(arguments: [("a1\n", 0), ("b2\n", 1), (nil, 1)] as [(String?, Int)])
    func aDeviceMustHaveTheServicesFileSystem(uuid: String?, count: Int) {
        var storage = ServiceStorage()
        storage.mounts = ["/var/lib/pgsql"]
        let listing = "/dev/sdb1\n/dev/sdb1: SEC_TYPE=\"ext2\" PARTUUID=\"p\" UUID=\"a1\" TYPE=\"ext3\""
        let facts = ServiceFacts(of: storage, answers: [ShellAnswer(listing: listing)])
        let outputs = ["blkid -c /dev/null -s UUID -o value /dev/sdb1": uuid].compactMapValues(\.self)
        #expect(mismatches(of: Self.mount, on: system(outputs), facts).count == count)
    }

    @Test(
        arguments: [
            ("1", "?", "", 1), ("1", "system_u:object_r:file_t:s0", "", 1), ("0", "?", "", 0), (nil, "?", "", 0),
            ("1", "system_u:object_r:postgresql_db_t:s0", "", 0), ("1", "?", "noatime,context=a:b:c", 0),
            ("1", "?", "defcontext=a:b:c", 0), ("1", "?", "rootcontext=a:b:c", 1), ("1", "?", "fscontext=a:b:c", 1),
        ] as [(String?, String, String, Int)]
    )
    func underSELinuxTheDataNeedsALabel(mode: String?, context: String, options: String, count: Int) {
        var storage = ServiceStorage()
        storage.mounts = ["/m"]
        let listing = "/dev/sdb\n CONTEXT=\"\(context)\"\n SELINUX=\"yes\"\n ENFORCING=\"yes\""
        let facts = ServiceFacts(of: storage, answers: [ShellAnswer(listing: listing)])
        let system = system(files: ["/sys/fs/selinux/enforce": mode].compactMapValues(\.self))
        let mount = resource("Filesystem", ["directory": "/m", "options": options])
        #expect(mismatches(of: mount, on: system, facts).count { $0.contains("SELinux") } == count)
    }

    @Test(arguments: ["", " SELINUX=\"no\""]) func aLabelDoesNotLastOnANodeWithoutSELinux(state: String) throws {
        var storage = ServiceStorage()
        storage.mounts = ["/m"]
        let listing = "/dev/sdb\n CONTEXT=\"system_u:object_r:mysqld_db_t:s0\"\n\(state)"
        let facts = ServiceFacts(of: storage, answers: [ShellAnswer(listing: listing)])
        let system = system(files: ["/sys/fs/selinux/enforce": "1"])
        let mount = resource("Filesystem", ["directory": "/m", "options": "noatime"])
        let text = try #require(mismatches(of: mount, on: system, facts).first)
        #expect(text.contains("labels no new file"))
        #expect(text.contains("noatime,context=system_u:object_r:TYPE:s0"))
    }

    /// The advice must pass the check, and never give an NFS server a mount that it cannot relabel.
    @Test(arguments: [false, true], ["", "noatime,context=a:b:c", "defcontext=a:b:c"])
    func aLabelOfAPermissiveNodeProvesNothing(servesNFS: Bool, options: String) throws {
        var storage = ServiceStorage()
        storage.mounts = ["/m"]
        let listing = "/dev/sdb\n CONTEXT=\"system_u:object_r:default_t:s0\"\n SELINUX=\"yes\""
        let facts = ServiceFacts(of: storage, answers: [ShellAnswer(listing: listing)])
        let system = system(files: ["/sys/fs/selinux/enforce": "1"])
        func advice(with options: String) -> [String] {
            let mount = resource("Filesystem", ["directory": "/m", "options": options])
            let server = resource("nfsserver", ["nfs_shared_infodir": "/m/.clumanager/nfs"])
            let members = servesNFS ? [mount, server] : [mount]
            let storage = AbsentStorage(of: members, on: system)
            return ResourceFitness(system: system, storage: storage, facts: facts, members: members)
                .mismatches(of: mount).map(\.text)
        }
        guard options.isEmpty || options.hasPrefix("defcontext=") != servesNFS else {
            #expect(advice(with: options) == [])
            return
        }
        let words = try #require(advice(with: options).first).replacing("-value=", with: " ").split {
            " `".contains($0)
        }
        let advised = String(try #require(words.first { $0.hasSuffix(":TYPE:s0") }))
        #expect(advised.contains("defcontext=") == servesNFS)
        #expect(advice(with: advised) == [])
    }

    @Test func aTestStartWaitsForTheFirstMonitorAsPacemakerDoes() throws {
        let operations = [
            #"<op name="monitor" start-delay="3s"/>"#, #"<op name="monitor"/><op name="start" start-delay="9"/>"#,
        ]
        let delays = try operations.map { operation in
            let primitive =
                #"<primitive id="r" class="service" type="t"><operations>\#(operation)</operations></primitive>"#
            return ConfiguredResource.all(in: try CIBElement("<cib>\(primitive)</cib>"), on: "node1").map(
                \.monitorDelay
            )
        }
        #expect(delays == [[3], [0]])
    }

    @Test(arguments: [("service", "shop", false), ("systemd", "shop", true), ("ocf", "VirtualDomain", true)])
    func thePlanKnowsWhichServicesGetNoTestStart(standard: String, type: String, getsNone: Bool) throws {
        let cib = try CIBElement(
            #"<cib><group id="g"><primitive id="r" class="\#(standard)" type="\#(type)"/></group></cib>"#
        )
        #expect((Sandbox.obstruction(to: .init("g"), in: cib) != nil) == getsNone)
    }

    @Test(arguments: [
        ("Configuration file /var/lib/pgsql/data/postgresql.conf doesn't exist", true),
        ("Configuration file [/etc/app/app.conf] not found.", true),
        ("Setup problem: couldn't find command: /usr/bin/pg_ctl", false), ("/var/lib/pgsql2 is missing", false),
    ])
    func onlyTheReasonTellsAbsentStorageFromAFault(reason: String, isStorage: Bool) throws {
        let outputs = [
            "cat: no\nocf-exit-reason:\(reason)\nocf-exit-reason:environment is invalid",
            "Operation validate for r (a:b) returned 5 (no: \(reason))",
        ]
        #expect(outputs.map(AgentMessages.exitReason) == [reason, reason])
        #expect(AbsentStorage(of: [Self.mount], on: system()).isMentioned(in: reason) == isStorage)
    }

    @Test(arguments: 0..<20 as Range<UInt64>) func aSettingIsReadInEachOfItsForms(seed: UInt64) throws {
        var random = RandomSource(seed: seed)
        let value = "10.0.0.\(UInt8.random(in: 0...255, using: &random))"
        let gap = try #require(["", " ", "\t ", "  "].randomElement(using: &random))
        let end = try #require(["\n", "\r\n", " # 'x'\n"].randomElement(using: &random))
        let settings = PostgresSettings(
            "#listen_addresses = 'x'\(end)\(gap)listen_addresses\(gap)=\(gap)'\(value)'\(end)"
        )
        #expect(settings["listen_addresses"] == value)
        let directives = ApacheDirectives("#DocumentRoot /a\(end)\(gap)DocumentRoot \(gap)\"/\(value)\"\(end)")
        #expect(directives.documentRoots == ["/\(value)"])
    }

    // MARK: Parameters and messages

    @Test(arguments: [("node1", "eth1"), ("NODE2", "eth2"), ("node3", "eth0")])
    func rulesChooseTheParametersOfTheNode(node: String, nic: String) throws {
        let cib = try CIBElement(
            """
            <cib><nodes><node id="2" uname="NODE2"><instance_attributes id="n"><nvpair name="rack" value="7"/>
            </instance_attributes></node></nodes><primitive id="ip" class="ocf" type="IPaddr2">
            <instance_attributes id="a" score="1"><nvpair name="nic" value="eth0"/></instance_attributes>
            <instance_attributes id="b" score="2"><rule id="r"><expression attribute="#uname" operation="eq" \
            value="Node1"/></rule><nvpair name="nic" value="eth1"/></instance_attributes>
            <instance_attributes id="c" score="INFINITY"><rule id="s"><expression attribute="rack" operation="gt" \
            value="5"/><expression attribute="#uname" operation="ne" value="node1"/></rule>
            <nvpair name="nic" value="eth2"/></instance_attributes></primitive></cib>
            """
        )
        let resolved = NodeRules(for: node, in: cib).applied(to: cib)
        #expect(resolved.descendants("rule").isEmpty)
        #expect([cib, resolved].map { ConfiguredResource.all(in: $0, on: node)[0]["nic"] } == [nic, nic])
    }

    @Test func theAgentsLastErrorIsThatOfTheLatestStart() {
        let lines = [
            "Dec 30 23:10:00  pgsql(db)[7]:    ERROR: an earlier one",
            "Dec 30 23:15:00.1 n pacemaker-execd [1] (log_execute) info: executing - rsc:db action:start call_id:9",
            "Dec 30 23:15:01  pgsql(db)[8]:    INFO: PostgreSQL is down",
            "Dec 30 23:15:01  pgsql(db)[8]:    ERROR: cd: Permission denied",
            "Dec 30 23:15:02.1 n pacemaker-execd [1] (log_execute) info: executing - rsc:db action:stop call_id:10",
            "Dec 30 23:15:02  pgsql(db)[9]:    ERROR: nothing to stop",
        ]
        #expect(AgentMessages.lastError(of: "db", in: lines) == "ERROR: cd: Permission denied")
        #expect(AgentMessages.lastError(of: "db", in: Array(lines[..<3]))?.hasPrefix("the server has exited") == true)
    }

    @Test func onlyTheStartOfTheNamedResourceIsEnded() {
        let agent = ResourceProbes.Method.agent(path: "/ocf/pgsql")
        let start = ["/bin/sh", "/ocf/pgsql", "start"]
        #expect(HangingStart.starts("db", agent, start, ["OCF_RESOURCE_INSTANCE=db"]))
        #expect(!HangingStart.starts("db", agent, start, ["OCF_RESOURCE_INSTANCE=db2"]))
        #expect(!HangingStart.starts("db", agent, ["/bin/sh", "/ocf/pgsql", "stop"], ["OCF_RESOURCE_INSTANCE=db"]))
        #expect(HangingStart.starts("app", .unit("app"), ["/bin/sh", "/etc/init.d/app", "start"], []))
    }
}
