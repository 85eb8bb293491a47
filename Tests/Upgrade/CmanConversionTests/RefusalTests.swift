import Testing

@Suite struct RefusalTests {
    private static let address = "<ip address='192.0.2.1'/>"
    private static let cases: [(Sample, String)] = [
        (Sample(settings: "<gulm/>"), "3: the cluster is managed by gulm"),
        (Sample(settings: "<totem token='1&#10;crypto_hash: none'/>"), "3: token of <totem> is not a number"),
        (Sample(settings: "<totem token='1'/>"), "2: the resulting corosync.conf is not valid"),
        (Sample(settings: "<rm/>"), "10: the file has a second <rm>"),
        (Sample(node: "<altname name='a }'/>"), "5: \"a }\" is not a host name"),
        (Sample(node: "<fence><method><device name='pdu' action='on'/></method></fence>"), "5: pdu turns n1 on"),
        (Sample(node: Sample().node + "<unfence><device name='pdu' port='9'/></unfence>"), "5: pdu unfences n1"),
        (Sample(devices: "<fencedevice name='pdu' agent='x' passwd='a&#10;action=status'/>"), "5: passwd of pdu has"),
        (Sample(devices: "<fencedevice name='pdu' agent='fence_pcmk'/>"), "9: fence_pcmk leaves"),
        (Sample(manager: "<events><event name='e'/></events>"), "10: an event script"),
        (Sample(manager: "<pvevm vmid='100'/>"), "10: <pvevm> belongs to Proxmox VE"),
        (Sample(manager: address), "10: <ip> is in no service"),
        (.service("<clusterfs name='f' fstype='gfs'/>"), "10: <clusterfs> has fstype=\"gfs\""),
        (.service("<script ref='x'/>"), "10: <script ref=\"x\"> matches no entry"),
        (.service("<fs name='f' mountpoint='/f'/>"), "10: <fs> has no device"),
        (.service("<ip address='192.0.2.1/33'/>"), "10: the address of <ip>"),
        (.service("<nfsclient name='c' target='*'/>"), "10: <nfsclient> has no path"),
        (.service("<ip address='192.0.2.1'><nfsexport name='e'/></ip>"), "10: rgmanager ignores <nfsexport>"),
        (.service("\(address)\n\(address)"), "11: <ip> has the same address as the one in line 10"),
        (.service(address, "depend='a'"), "10: depend=\"a\" names no service"),
        (.service(address, "depend='service:a'"), "10: service:a is in a cycle"),
        (.service(address, "restart_expire_time='soon'"), "10: restart_expire_time of <service> is not a time"),
        (
            Sample(
                manager: ["a", "b"].map { "<service name='\($0)'><lvm name='\($0)' vg_name='v'/></service>" }.joined()
            ),
            "10: service:b and service:a share a volume group"
        ),
        (Sample(manager: String(repeating: "<x/>", count: 20_000)), "10: has more than 20000 elements"),
        (
            Sample(manager: ["<x>", "</x>"].map { String(repeating: $0, count: 70) }.joined()),
            "10: has more than 64 levels"
        ),
        (.service("<clusterfs name='f' fstype='vxfs'/>"), "10: <clusterfs> has another file system"),
        (.service("<drbd name='d'/>"), "10: <drbd> has no resource"),
        (
            .service(
                "<fs name='f' device='/dev/sdb' mountpoint='/f'><clusterfs name='g' device='/dev/sdc' mountpoint='/f/g'/></fs>"
            ),
            "10: GFS2 is mounted on all nodes"
        ),
        (
            Sample(manager: "<resources><vm name='v'/></resources><vm ref='v'/>\n<vm ref='v'/>"),
            "11: <vm> v is also used in line 10"
        ),
    ]

    @Test func eachObstacleIsNamedWithItsLine() {
        for (sample, expected) in Self.cases {
            let refusal = sample.refusal()
            #expect(refusal.contains("cluster.conf:\(expected)"), "\(expected), but: \(refusal)")
        }
    }

    @Test func oneRunFindsAllObstacles() {
        var sample = Sample.service("<drbd name='d'>\n<pvevm vmid='1'/></drbd>\n<script ref='x'/>")
        sample.settings = "<totem token='soon'/>"
        sample.devices = "<fencedevice name='pdu' agent='fence_pcmk'/>"
        let lines = sample.refusal().split(separator: "\n").map { $0.split(separator: ":")[1] }
        #expect(lines == ["3", "9", "10", "11", "12"])
    }

    @Test func unusedEntriesAreNoObstacle() {
        var sample = Sample()
        sample.devices += "<fencedevice name='operator' agent='fence_manual'/>"
        sample.manager += "<resources><conveyor name='c'/><clusterfs name='f' fstype='gfs'/></resources>"
        #expect(sample.refusal().isEmpty)
    }
}
