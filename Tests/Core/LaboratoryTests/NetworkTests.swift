import Foundation
import Laboratory
import LaboratorySupport
import TestSupport
import Testing

@Suite(.slow, Lanes(3), .needsLaboratory)
struct NetworkTests {
    private let bench: Bench

    init() throws { bench = try Bench() }

    @Test func hostsReachEachOtherOnEveryNetwork() throws {
        let one = try bench.addHost(1).boot()
        try bench.addHost(2).boot()
        #expect(try !run(one.enterNetwork + ["ip", "address"]).contains("tentative"))
        for address in ["10.83.0.2", "10.83.1.2", "fd83:1::2"] {
            #expect(try waitUntil { try one.reaches(address) }, "\(address)")
        }
        for group in ["239.1.2.3", "ff15::1"] {
            #expect(try run(one.enterNetwork + ["ip", "route", "get", group]).contains("dev eth"))
        }
    }

    @Test func aCableStaysUnpluggedAcrossBoots() throws {
        let (host, other) = (try bench.addHost(1), try bench.addHost(2).boot())
        func carriers(_ access: Laboratory.Host.Access) throws -> String {
            try access.shell("echo $(cat /sys/class/net/eth?/carrier)")
        }
        let first = try host.boot()
        try host.setCable(network: 0, plugged: false)
        #expect(try carriers(first) == "0 1")

        let second = try host.boot()
        #expect(try carriers(second) == "0 1")
        #expect(try waitUntil { try other.reaches("10.83.1.1") })
        #expect(try !other.reaches("10.83.0.1"))
        try host.setCable(network: 0, plugged: true)
        #expect(try waitUntil { try other.reaches("10.83.0.1") })
    }

    @Test func replugCreatesNewInterfacesWithTheSameAddresses() throws {
        let (host, other) = (try bench.addHost(1), try bench.addHost(2).boot())
        let access = try host.boot()
        let index = try access.shell("cat /sys/class/net/eth1/ifindex")
        try host.replug()
        #expect(try access.shell("cat /sys/class/net/eth1/ifindex") != index)
        #expect(try access.shell("cat /sys/class/net/eth1/address") == "02:77:00:00:01:01")
        for address in ["10.83.0.1", "fd83:1::1"] {
            #expect(try waitUntil { try other.reaches(address) }, "\(address)")
        }
    }

    @Test func twoLaboratoriesWithTheSameAddressesDoNotMeet() throws {
        let other = try Bench()
        let (alone, neighbour) = (try bench.addHost(1).boot(), try other.addHost(1).boot())
        try other.addHost(2).boot()
        #expect(try waitUntil { try neighbour.reaches("10.83.0.2") })
        #expect(try !alone.reaches("10.83.0.2"))
        withExtendedLifetime(other) {}
    }

    @Test(.enabled(if: DebianRoot.missing == nil, Comment(rawValue: DebianRoot.missing ?? "")))
    func differentSystemsFormOneRing() throws {
        let nodes = (1...2).map { "node {\n nodeid: \($0)\n name: node\($0)\n ring0_addr: 10.83.0.\($0)\n}\n" }.joined()
        let configuration = """
            totem {
                version: 2
                cluster_name: laboratory
            }
            nodelist {
            \(nodes)}
            quorum {
                provider: corosync_votequorum
            }
            system {
                sched_rr: no
            }
            logging {
                to_stderr: yes
                to_syslog: no
            }

            """
        var hosts: [Laboratory.Host.Access] = []
        for (index, root) in [DebianRoot.bookworm, .trixie].enumerated() {
            let host = try bench.addHost(index + 1)
            try configuration.write(
                toFile: host.disk + "/etc/corosync/corosync.conf",
                atomically: false,
                encoding: .utf8
            )
            hosts.append(try host.boot(.init(root: root.path)))
        }
        #expect(try hosts[0].shell("corosync -v | head -n 1") != hosts[1].shell("corosync -v | head -n 1"))
        let daemons = try hosts.map { try TestProcess("corosync", ["corosync", "-f"], entering: $0.enter) }
        // The tool exits with 0 only if the node has quorum, which takes both votes.
        let isOneRing = waitUntil { hosts.allSatisfy { $0.succeeds("corosync-quorumtool -s") } }
        #expect(isOneRing, "\(daemons.map { $0.errorLines.suffix(10) })")
    }
}
