import CmanConversion
import EngineKit
import Testing

@Suite struct StorageTests {
    private static let mount = "<clusterfs name='w' device='/dev/san/www' mountpoint='/www/' fstype='gfs2' fsid='7'/>"

    @Test func theUsersOfAMountFollowOneChainOfClones() throws {
        let export = "<nfsexport name='e'><nfsclient name='c' target='*'/></nfsexport>"
        let conversion = try Sample(
            manager: """
                <resources>\(Self.mount)</resources><service name='a'><clusterfs ref='w'>\(export)</clusterfs></service>
                <service name='b'><script name='c' file='/etc/init.d/clvmd'/><clusterfs ref='w'/></service>
                <service name='c'><ip address='192.0.2.1'/></service>
                """
        ).converted()
        let cib = try CIBElements(conversion)
        #expect(cib.attributes("id", of: "clone") == ["locking-clone", "lvm-san-clone", "gfs2-www-clone"])
        let chain: Set = [
            "locking-clone < lvm-san-clone", "lvm-san-clone < gfs2-www-clone", "gfs2-www-clone < a",
            "gfs2-www-clone < b",
        ]
        #expect(cib.orders.isSuperset(of: chain) && !cib.orders.contains { $0.hasSuffix("< c") })
        #expect(cib.values(of: "fsid") == ["7"] && cib.values(of: "no-quorum-policy") == ["freeze"])
        #expect(conversion.services[1].resources == ["b-dummy"])
        #expect(ConvertedService.handoverSets(of: conversion.services).map { $0.map(\.group) } == [["a", "b"], ["c"]])
    }

    @Test(arguments: ["clusterfs", "fs"]) func gfs2WithoutLocksIsNeverCloned(element: String) throws {
        let mount = "<\(element) name='w' device='/dev/sdb' mountpoint='/www' fstype='gfs2' options='noatime,lockproto="
        #expect(Sample.service(mount + "lock_nolock'/>").refusal().contains("GFS2 at /www does not use lock_dlm"))
        var sample = Sample.service(mount + "lock_dlm'/>")
        #expect(try CIBElements(sample.converted()).attributes("id", of: "clone").contains("gfs2-www-clone"))
        sample.request.storage.mounts = HostStorage.mounts(in: "/dev/sdc /backup gfs2 lockproto=lock_nolock,ro")
        #expect(sample.refusal().contains("GFS2 at /backup does not use lock_dlm"))
        sample.request.storage.mounts = HostStorage.mounts(in: "/dev/sdb /www gfs2 noauto,lock_nolock")
        #expect(sample.refusal().contains("with lock_nolock in /etc/fstab, GFS2 at /www"))
    }

    @Test(arguments: ["", "noatime", "noatime,lockproto=lock_dlm"])
    func aCloneInsistsOnLocksIfNobodyHasReadTheSuperblock(options: String) throws {
        let attribute = options.isEmpty ? "" : "options='\(options)'"
        var sample = Sample.service(
            "<clusterfs name='w' device='/dev/sdb' mountpoint='/www' fstype='gfs2' \(attribute)/>"
        )
        sample.request.storage.mounts = HostStorage.mounts(in: "/dev/sdc /backup gfs2 ro")
        let lists = try CIBElements(sample.converted()).values(of: "options").map { $0.split(separator: ",") }
        #expect(lists.map { $0.count { $0 == "lockproto=lock_dlm" } } == [1, 1])
        #expect(lists.joined().contains("ro") && lists.joined().contains("noatime") == !options.isEmpty)
    }

    @Test func aClusterWithGFS2GetsAnotherName() throws {
        func name(_ sample: Sample) throws -> String {
            String(try #require(try sample.converted().files[.corosyncConf]?.firstMatch(of: /cluster_name: (.*)/)).1)
        }
        let old = try name(Sample())
        var sample = Sample.service("<clusterfs name='w' device='LABEL=\(old):w' mountpoint='/w' fstype='gfs2'/>")
        #expect(try name(sample) == "\(old)-pcmk")
        sample.request.clusterName = "next"
        #expect(try name(sample) == "next" && sample.converted().report.contains("locktable=next:NAME"))
        #expect(try CIBElements(sample.converted()).values(of: "device") == ["-L next:w"])
        sample.request.storage.uuids = ["\(old):w": "1-2"]
        #expect(try CIBElements(sample.converted()).values(of: "device") == ["-U 1-2"])
        for wrong in [old, "", "a:b", "a\n}", String(repeating: "a", count: 33)] {
            sample.request.clusterName = wrong
            #expect(sample.refusal().contains("pass another --cluster-name"))
        }
    }

    @Test(arguments: [
        ("/dev/san/www /www gfs2 locktable=a:b", "the option locktable="), ("/dev/sdc /o ocfs2 _netdev", "is OCFS2"),
        ("/www/x /var/www none bind", "is a bind mount of /www/x"), ("/www /b gfs2 rw,bind", "is a bind mount of /www"),
        ("/dev/san/www /www auto _netdev", "with the type auto"), ("/dev/sdc /x gfs2,ext4", "with the type gfs2,ext4"),
        ("/var/x /www/x none bind", "needs /www"), ("/www/i.img /e ext4 loop", "needs /www"),
        ("/dev/sdc /db/d gfs2", "its mount point /db/d is on the <fs>"),
    ])
    func aLineOfFstabIsRefusedWithItsCause(line: String, cause: String) {
        var sample = Sample.service(Self.mount + "<fs name='d' device='/dev/sdd' mountpoint='/db'/>")
        let entries = HostStorage.entries(in: "/www2 /c none bind\n\(line)")
        sample.request.storage.mounts = entries.filter(\.isGFS)
        sample.request.storage.otherMounts = entries.filter { !$0.isGFS }
        #expect(sample.refusal().contains(cause) && !sample.refusal().contains("/www2"))
    }

    @Test(arguments: [
        ("fs", "fstype='ocfs2'", "is OCFS2"), ("clusterfs", "fstype='ocfs2'", "is OCFS2"),
        ("clusterfs", "fstype='auto'", "if it is GFS2, write"), ("clusterfs", "options='bind'", "is a bind mount"),
    ])
    func anElementIsRefusedWithItsCause(element: String, attribute: String, cause: String) {
        #expect(
            Sample.service("<\(element) name='w' device='/d' mountpoint='/w' \(attribute)/>").refusal().contains(cause)
        )
    }

    @Test func aDeviceHasNeitherQuotesNorAByteOrderMark() {
        #expect(HostStorage.mounts(in: "\u{FEFF}UUID=\"1-2\" /a gfs2").map(\.device) == ["UUID=1-2"])
    }

    @Test func whatTheNodesSetUpAtBootMovesWithAllServices() throws {
        var sample = Sample.service(
            "<lvm name='l' vg_name='ha' lv_name='db'/><fs name='f' device='/dev/ha/db' mountpoint='/db'/>"
        )
        sample.manager += "<service name='b'><lvm name='m' vg_name='ha' lv_name='log'/></service>"
        sample.request.storage.mounts = HostStorage.mounts(
            in: """
                # /dev/sdx /old gfs2 defaults
                /dev/sda1 / ext4 defaults 1 1
                /dev/mapper/ha-web /srv/my\\040site/logs gfs2 _netdev,noatime 0 0
                UUID=1-2\t/srv/my\\040site\tgfs2
                """
        )
        sample.request.storage.clusteredGroups = ["ha"]
        let conversion = try sample.converted()
        let cib = try CIBElements(conversion)
        #expect(cib.values(of: "activation_mode") == ["shared", "exclusive", "exclusive"])
        #expect(Set(cib.values(of: "options")) == ["lockproto=lock_dlm", "noatime,lockproto=lock_dlm"])
        #expect(cib.values(of: "device").contains("-U 1-2"))
        #expect(
            cib.orders.isSuperset(of: ["gfs2-srv-my_site-clone < gfs2-srv-my_site-logs-clone", "locking-clone < b"])
        )
        #expect(ConvertedService.handoverSets(of: conversion.services).count == 1)
        sample.request.storage.mounts = HostStorage.mounts(in: "/dev/sdb /old gfs defaults")
        #expect(sample.refusal().contains("GFS 1 at /old"))
    }

    @Test(arguments: [false, true]) func aMountWithNoautoCountsOnlyIfItWasSeen(isMeasured: Bool) throws {
        var sample = Sample()
        sample.request.storage.mounts = HostStorage.mounts(in: "/dev/sdb /backup gfs2 noauto")
        sample.request.storage.isMeasured = isMeasured
        let conversion = try sample.converted()
        #expect(try CIBElements(conversion).attributes("id", of: "clone").isEmpty != isMeasured)
        #expect(conversion.report.contains("has the option noauto") != isMeasured)
    }

    @Test func drbdStartsAsASecondaryThatTheServiceFollows() throws {
        let resources = """
            <drbd name='m' resource='r0'><fs name='f' device='/dev/drbd0' mountpoint='/f'/></drbd>
            <script name='d' file='/etc/init.d/drbd'/>
            """
        let conversion = try Sample.service(resources).converted()
        let cib = try CIBElements(conversion)
        #expect(conversion.services[0].resources == ["a-fs-f"] && cib.values(of: "drbd_resource") == ["r0"])
        #expect(cib.values(of: "target-role").contains("Unpromoted") && cib.values(of: "promoted-max") == ["1"])
        #expect(cib.attributes("first-action", of: "rsc_order") == ["promote"])
        #expect(cib.attributes("with-rsc-role", of: "rsc_colocation") == ["Promoted"])
    }

    @Test func allStorageFollowsDRBDWithTwoPrimaries() throws {
        var sample = Sample(
            manager: """
                <service name='a'><script name='d' file='/etc/init.d/drbd'/>\(Self.mount)</service>
                <service name='b'><ip address='192.0.2.1'/></service>
                """
        )
        #expect(try sample.converted().report.contains("convert again with --dual-primary"))
        sample.request.storage.dualPrimaries = [.init("r0")]
        let cib = try CIBElements(sample.converted())
        #expect(cib.values(of: "promoted-max") == ["2"] && cib.values(of: "adjust_master_score") == ["0 0 1000 10000"])
        let chain: Set = [
            "drbd-r0-clone < lvm-san-clone", "lvm-san-clone < gfs2-www-clone", "gfs2-www-clone < a",
            "drbd-r0-clone < b",
        ]
        #expect(cib.orders.isSuperset(of: chain) && !cib.attributes("class", of: "primitive").contains("service"))
    }

    @Test func aServiceFollowsWhatAnotherSetsUpForIt() throws {
        let conversion = try Sample(
            manager: """
                <vm name='guest' path='/etc/libvirt/qemu'/>
                <service name='a'><apache name='a' server_root='/www/site'/></service>
                <service name='b'><apache name='b' server_root='/www2'/></service>
                <service name='disks'>\(Self.mount)</service>
                <service name='virt'><script name='l' file='/etc/init.d/libvirtd'/></service>
                """
        ).converted()
        let orders = try CIBElements(conversion).orders
        #expect(orders.isSuperset(of: ["gfs2-www-clone < guest", "lvm-san-clone < guest", "gfs2-www-clone < a"]))
        #expect(!orders.contains { $0.hasSuffix("< b") } && conversion.services[4].resources == ["virt-dummy"])
        let sets = ConvertedService.handoverSets(of: conversion.services).map { $0.map(\.group) }
        #expect(sets == [["guest", "a", "disks", "virt"], ["b"]] && conversion.report.contains("libvirtd leaves"))
    }

    @Test func aMountOnDRBDNeedsItsResource() throws {
        let sample = Sample.service("<clusterfs name='w' device='/dev/drbd0' mountpoint='/www' fstype='gfs2'/>")
        #expect(try sample.converted().report.contains("nothing promotes /dev/drbd0"))
    }

    @Test(arguments: 0..<20 as Range<UInt64>) func anyTableGivesOnlyItsGFSMounts(seed: UInt64) {
        var random = RandomSource(seed: seed)
        let parts = ["gfs2", "gfs", "#", " ", " ", "\t", "\n", "/", "/a", "\\040", ",", "noauto", "é"]
        let noise = (0..<60).compactMap { _ in parts.randomElement(using: &random) }.joined()
        let mounts = HostStorage.mounts(in: "\(noise)\n/dev/x //last/ gfs2 noauto")
        #expect(
            mounts.allSatisfy { $0.type.hasPrefix("gfs") && $0.directory.hasPrefix("/") && !$0.device.hasPrefix("#") }
        )
        #expect(mounts.last?.directory == "/last" && mounts.last?.isAutomatic == false)
    }
}
