import Applications
import DaemonQueries
import EngineKit
import Glibc
import Testing
import WireFormat

@testable import UpgradeAgent
@testable import UpgradeDriver
@testable import UpgradeWorkstation

/// What the agent makes of firewalld, the package database and Pacemaker's history.
@Suite struct HostTests {
    private static let services = [
        "ssh": "22/tcp", "high-availability": "2224/tcp 3121/tcp 5403/tcp 5404/udp 5405-5412/udp 21064/tcp",
    ]

    private func setup(_ name: String = "public", services: String = "ssh", ports: String = "", rule: String = "")
        -> HostSetup
    {
        let listing = """
            \(name) (active)
              target: \(name == "trusted" ? "ACCEPT" : "default")
              interfaces: eth0
              services: \(services)
              ports: \(ports)
              forward-ports:
              source-ports: 1-65535/tcp
              rich rules:
            \t\(rule)
            """
        var setup = HostSetup()
        setup.zones = [FirewallZone(name: name, listing: listing) { "\($0)\n  ports: \(Self.services[$0] ?? "")\n" }]
        return setup
    }

    private func faults(_ now: HostSetup, _ before: HostSetup?, usesDLM: Bool = false) -> String {
        now.faults(comparedTo: before, usesDLM: usesDLM, openedByDriver: [5405, 5406]).joined()
    }

    @Test func aReinstalledNodeMustPassWhatItPassedBefore() {
        let before = setup(services: "ssh high-availability", ports: "5432/tcp 5405/udp")
        #expect(
            faults(setup("internal"), before).contains(
                "--zone=internal --add-service=high-availability --add-port=5432/tcp`"
            )
        )
        #expect(
            faults(before, before).isEmpty && faults(setup("trusted"), before).isEmpty
                && faults(HostSetup(), before).isEmpty
        )
        #expect(faults(setup(ports: "1-30000/tcp 5404-5408/udp 5409-5412/udp"), before).isEmpty)
        #expect(faults(setup(), HostSetup()).contains("did not at `plan`"))
    }

    @Test func theDLMNeedsItsPortEvenWithoutARecord() {
        #expect(faults(setup(), nil, usesDLM: true).contains("high-availability") && faults(setup(), nil).isEmpty)
        let rule = #"rule family="ipv4" source address="10.0.0.0/24" port port="21064" protocol="tcp""#
        #expect(faults(setup(rule: "\(rule) accept"), nil, usesDLM: true).isEmpty)
        #expect(!faults(setup(rule: "\(rule) reject"), nil, usesDLM: true).isEmpty)
    }

    @Test func onlyWhatLetsTheOtherNodesInCounts() throws {
        let peer = IPAddress("10.1.2.3")
        let sources: [Substring] = ["10.1.2.3", "10.0.0.0/15", "ipset:nodes", "10.88.0.0/16", "10.1.2.2", "fd00::/0"]
        #expect(sources.map { Firewalld.source($0, includes: peer) } == [true, true, true, false, false, false])
        let active =
            "public (default)\n  interfaces: eth0\ntrusted\n  sources: 10.88.0.0/16\nring\n  sources: 10.0.0.0/8\n"
        #expect(Firewalld.zones(forSource: peer, in: active) == ["ring"])
        let rules = #"rule source address="10.9.9.9" accept\#nrule icmp-type name="echo-request" accept"#
        let zone = FirewallZone(name: "public", listing: rules, isForRing: { _ in false }, describe: { $0 })
        #expect(!zone.acceptsAll && zone.openings.isEmpty)
    }

    @Test(arguments: 1...20 as ClosedRange<UInt64>) func aRangePassesOnlyIfEachOfItsPortsDoes(seed: UInt64) throws {
        var random = RandomSource(seed: seed)
        let ranges = (0..<6).map { _ in Int.random(in: 1...30, using: &random) }.map {
            $0...$0 + Int.random(in: 0...6, using: &random)
        }
        let zone = try #require(
            setup(ports: ranges.map { "\($0.lowerBound)-\($0.upperBound)/udp" }.joined(separator: " ")).zones?.first
        )
        for first in 1...36 {
            let expected = (first...first + 3).allSatisfy { port in ranges.contains { $0.contains(port) } }
            #expect(zone.passes(try #require(FirewallZone.Ports("\(first)-\(first + 3)/udp"))) == expected)
        }
    }

    @Test func eachPeerMustBeLetIn() throws {
        var ring = RingAddresses()
        ring.peers = [["10.0.0.2"], ["10.0.0.3"]]
        func trusting(_ sources: String) throws -> HostSetup {
            let answers = [
                "--get-default-zone": "public", "--get-active-zones": "trusted\n  sources: \(sources)",
                "--zone=trusted": "target: ACCEPT",
            ]
            var setup = HostSetup()
            setup.zones = try Firewalld(ring: ring) { answers[$0[0]] ?? "" }.ringZones()
            return setup
        }
        let before = try trusting("10.0.0.0/24")
        #expect(try faults(trusting("10.0.0.2 10.0.0.3"), before).isEmpty)
        #expect(try faults(trusting("10.0.0.1 10.0.0.2"), before).contains("the ring from 10.0.0.3"))
        #expect(try trusting("10.0.0.1").zones?.map(\.acceptsAll) == [false, false])
        ring.peers = [["10.0.0.2", "10.1.0.2", "fd00::2"], []]
        #expect(ring.partners(of: "10.1.0.1").map(\.description) == ["10.1.0.2"])
    }

    @Test(arguments: 1...5 as ClosedRange<UInt64>) func systemdListsPropertiesInAnyOrder(seed: UInt64) {
        var random = RandomSource(seed: seed)
        let blocks = [
            "Id=a.service,SubState=running,UnitFileState=enabled,TriggeredBy=,Requires=",
            "Id=b.service,SubState=running,UnitFileState=disabled,Requires=x.slice corosync.service",
            "Id=c.service,SubState=running,PartOf=b.service,TriggeredBy=c.socket",
            "Id=pacemaker.service,SubState=running,UnitFileState=enabled,Requires=corosync.service",
            "Id=d.service,SubState=auto-restart,LoadState=loaded", "Id=e.service,SubState=dead,LoadState=not-found",
        ].map { $0.split(separator: ",").shuffled(using: &random).joined(separator: "\n") }
        let services = SystemService.list(properties: blocks.joined(separator: "\n\n"))
        let units = ActiveUnits(among: services)
        #expect(units.enabled == ["a.service"] && units.dependents == ["b.service", "c.service"])
        #expect(services.suffix(2).map(\.state) == [.failed, .missing])
        #expect(services.filter(\.startsOnDemand).map(\.name) == ["c.service"])
    }

    @Test func certificatesMustBeReadableIfTheyWere() {
        var before = HostSetup()
        var now = HostSetup()
        #expect(now.certificateFaults(comparedTo: before).isEmpty)
        before.certificates = .oldFormat
        #expect(now.certificateFaults(comparedTo: before).joined().contains("are missing"))
        now.certificates = .unreadable
        #expect(now.certificateFaults(comparedTo: before).joined().contains("cert9.db"))
        now.certificates = .readable
        #expect(now.certificateFaults(comparedTo: before).isEmpty)
    }

    @Test func onlyInstalledPackagesCount() {
        let dpkg = "a:amd64 1:2 install ok installed\nb 1 deinstall ok config-files\nc 3 install ok half-configured\n"
        #expect(PackageInventory(listing: dpkg).versions == ["a:amd64": "1:2", "c": "3 (half-configured)"])
        #expect(
            PackageInventory(listing: "kernel 5-2\ngpg-pubkey 1-1\nkernel 5-1\n").versions == ["kernel": "5-1, 5-2"]
        )
        #expect(PackageManager(distributions: NodeFiles.words(of: "ID_LIKE", in: "ID_LIKE=\"other rhel\"\n")) == .dnf)
    }

    @Test func theHistoryAndTheGraphNameThePrimitive() throws {
        let history = """
            <xpath-query><lrm_rsc_op operation="start" operation_key="a_start_0:1_start_0" on_node="n" call-id="7"
            last-rc-change="100" exec-time="2500"/><lrm_rsc_op operation="stop" operation_key="b_stop_0" on_node="n"
            call-id="-1" last-rc-change="1e99"/><lrm_rsc_op operation="start" operation_key="c"/></xpath-query>
            """
        let operations = try ResourceOperation.list(history: history)
        #expect(operations.map(\.resource) == ["a_start_0", "b"] && operations.map(\.call) == [7, nil])
        #expect(operations.map(\.start) == [100, nil] && operations[0].seconds == 2.5)
        let graph = """
            <transition_graph><synapse><action_set><rsc_op operation="promote" on_node="n"><primitive id="db:1"/></rsc_op>
            </action_set><inputs><trigger><rsc_op operation="stop" on_node="m"/></trigger></inputs></synapse>
            </transition_graph>
            """
        #expect(try ResourceOperation.list(graph: graph) == [ResourceOperation(.promote, "db", on: "n")])
    }

    @Test func theSimulationWritesScoresOnlyToItsOwnCopy() throws {
        let old = "<transient_attributes><instance_attributes><nvpair name='s' value='1'/></instance_attributes>"
        let states = "<node_state uname='a'>\(old)</transient_attributes></node_state><node_state uname='b'/>"
        var cib = try CIBElement("<cib><status>\(states)</status></cib>")
        for node in ["a", "b", "c"] { cib.setTransientAttribute("s", to: "2", on: node) }
        let values = cib.children[0].children.map { $0.children.first?.value(of: "s", in: "instance_attributes") }
        #expect(values == ["2", "2"])
    }

    @Test func theSimulationGivesTheNewPrimaryTheHighestScore() {
        var service = ReplicatedService(.pgsqlms, resource: "db", topLevel: "db-clone")
        service.copies = [Copy(on: "a", isPrimary: true), Copy(on: "b", isPrimary: false)]
        service.scores = ["a": 1001, "b": 1000]
        let changes = SchedulerSimulation.reaction(of: &service, to: [ResourceOperation(.promote, "db", on: "b")])
        #expect(changes.map { "\($0.node) \($0.name) \($0.value)" } == ["a master-db 1000", "b master-db 1001"])
        #expect(service.primaries == ["b"])
    }

    @Test(arguments: ["runtime", "runtime.totem.pg.mrp.srp"]) func corosyncResolvesTheRingAddresses(prefix: String) {
        let cmap = """
            nodelist.node.0.ring0_addr (str) = node1
            \(prefix).members.11.ip (str) = r(0) ip(192.0.2.11)
            \(prefix).members.1.ip (str) = r(0) ip(192.0.2.1) r(1) ip(2001:db8::1)
            """
        #expect(Planner.addresses(of: 1, inCmap: cmap).map(\.description) == ["192.0.2.1", "2001:db8::1"])
        #expect(Planner.addresses(of: 2, inCmap: cmap).isEmpty)
    }
}
