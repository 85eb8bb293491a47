import BridgeProgram
import BridgeStatusAPI
import Bridging
import Foundation
import Glibc
import Laboratory
import LaboratorySupport
import LinuxRuntime
import StatusQueries
import TestSupport
import Testing

/// The bridge takes and gives back addresses on a real Ethernet link: two hosts, a node on one, the bridge on the
/// other.
@Suite(.slow, Lanes(2), .needsLaboratory) struct AddressManagementTests {
    /// Two hosts on one network, without addresses.
    struct Link {
        let testbed: Testbed
        let bridge: Testbed.Host
        let host: Testbed.Host

        init() throws {
            testbed = try Testbed()
            bridge = try testbed.addHost(1, addresses: [])
            host = try testbed.addHost(2, addresses: [])
        }
    }

    static func wait(_ what: String, until condition: () throws -> Bool) throws {
        let end = Date().addingTimeInterval(testTimeout)
        while Date() < end {
            if try condition() { return }
            usleep(50_000)
        }
        throw NodeUnderTest.Timeout(description: "never: \(what)")
    }

    @Test(arguments: ["10.88.0", "fd88::"])
    func takesAnAddressThatNobodyAnswersFor(_ totemNetwork: String) throws {
        let isIPv6 = totemNetwork.contains(":")
        func totem(_ last: Int) -> String { isIPv6 ? "\(totemNetwork)\(last)" : "\(totemNetwork).\(last)" }
        let prefix = isIPv6 ? "/64" : "/24"
        let link = try Link()
        defer { withExtendedLifetime(link) {} }
        let folder = try TemporaryFolder()
        try link.bridge.ip("addr", "add", "10.88.0.250/24", "brd", "+", "dev", "eth0")
        try link.host.ip("addr", "add", "10.88.0.1/24", "brd", "+", "dev", "eth0")
        // Somebody has forgotten to remove the Totem address of node 1.
        let nodad = isIPv6 ? ["nodad"] : []
        try link.host.ip(["addr", "add", totem(101) + prefix, "dev", "eth0"] + nodad)
        if isIPv6 { try link.bridge.ip("addr", "add", totem(250) + prefix, "dev", "eth0", "nodad") }
        // A killed bridge has left the address of node 2, which nobody needs now.
        try link.bridge.ip(["addr", "add", totem(102) + (isIPv6 ? "/128" : "/32"), "dev", "eth0"] + nodad)
        let hardware = link.host.interface.hardwareAddress

        try folder.write(
            "cluster.conf",
            """
            <cluster name="test" config_version="1">
              <clusternodes><clusternode name="node1" nodeid="1"/><clusternode name="node2" nodeid="2"/></clusternodes>
            </cluster>
            """
        )
        let nodes = (1...2).map { "node {\nnodeid: \($0)\nname: node\($0)\nring0_addr: \(totem(100 + $0))\n}\n" }
            .joined()
        try folder.write(
            "corosync.conf",
            "totem {\nversion: 2\ntransport: udpu\ntoken: 1000\n}\nnodelist {\n\(nodes)}\n"
        )
        let bridgeFile = try folder.write(
            "bridge.yaml",
            """
            cluster: test
            legacy:
              clusterConf: cluster.conf
              interface: eth0
              addresses: { node1: 10.88.0.1, node2: 10.88.0.2 }
              timers: \(LegacyNodeProcessTests.timers)
            totem: { corosyncConf: corosync.conf, interface: eth0 }
            manageAddresses: true
            fencing: { method: manual }
            state: state
            admin: admin.sock
            """
        )
        let nodeFile = try folder.write(
            "node.yaml",
            """
            protocol: cman
            cluster: test
            name: node1
            id: 1
            expectedVotes: 2
            address: 10.88.0.1
            timers: \(LegacyNodeProcessTests.timers)
            """
        )
        let executable = BuiltProgram.path
        let log = "\(folder.path)/log"
        let node = try ChildProcess(
            "/usr/bin/env",
            link.host.enterNetwork + [executable, "node", "--config", nodeFile],
            input: .pipe,
            output: .null,
            error: .file(log)
        )
        let bridge = try ChildProcess(
            "/usr/bin/env",
            link.bridge.enterNetwork + [executable, "run", "--config", bridgeFile, "--until-input-ends"],
            input: .pipe,
            output: .null,
            error: .file(log)
        )
        let socket = "\(folder.path)/admin.sock"
        try Self.wait("the address is refused, and its holder named") {
            let holder = (try? StatusClient.ask(socket))?.totem.proxies.first { $0.id == 1 }?.addressHolder
            return holder?.hasPrefix(hardware) == true
        }
        #expect(try !link.bridge.ip("addr", "show", "eth0").contains(totem(101)))
        #expect(try !link.bridge.ip("addr", "show", "eth0").contains(totem(102)))

        try link.host.ip("addr", "del", totem(101) + prefix, "dev", "eth0")
        try Self.wait("the proxy is there") {
            (try? StatusClient.ask(socket))?.totem.proxies.first { $0.id == 1 }?.phase == .member
        }
        #expect(try link.bridge.ip("addr", "show", "eth0").contains(totem(101)))
        // A restart of the network takes away what it does not know.
        // The bridge restores it within a second, which a busy test can miss, so the removal is repeated.
        try Self.wait("the loss is told") {
            _ = try? link.bridge.ip("addr", "del", totem(101) + (isIPv6 ? "/128" : "/32"), "dev", "eth0")
            return (try? StatusClient.ask(socket))?.problems.contains { $0.contains(totem(101)) } == true
        }
        try Self.wait("the address is back") { try link.bridge.ip("addr", "show", "eth0").contains(totem(101)) }
        try Self.wait("nothing is wrong with it") {
            (try? StatusClient.ask(socket))?.problems.contains { $0.contains(totem(101)) } == false
        }
        bridge.send(signal: 1)
        try Self.wait("the configuration is read again") {
            try String(contentsOfFile: log, encoding: .utf8).contains("reloading the configuration")
        }
        #expect(try StatusClient.ask(socket).totem.proxies.first { $0.id == 1 }?.phase == .member)
        bridge.closeInput()
        try Self.wait("the bridge has stopped") { bridge.exitStatus() != nil }
        #expect(bridge.exitStatus() == 0)
        #expect(try !link.bridge.ip("addr", "show", "eth0").contains(totem(101)))
        node.closeInput()
        try Self.wait("the node has stopped") { node.exitStatus() != nil }
    }

    /// Two hosts with one configuration: whoever comes second must leave the first alone, and say where it is.
    @Test func aSecondBridgeEnds() throws {
        let link = try Link()
        defer { withExtendedLifetime(link) {} }
        let folder = try TemporaryFolder()
        try link.bridge.ip("addr", "add", "10.88.0.250/24", "dev", "eth0")
        try link.host.ip("addr", "add", "10.88.0.251/24", "dev", "eth0")
        // The legacy members live beside the second bridge; who they are does not matter to it.
        for node in 1...2 { try link.host.ip("addr", "add", "10.88.0.\(node)/24", "dev", "eth0") }
        let elements = (1...2).map { "<clusternode name=\"node\($0)\" nodeid=\"\($0)\"/>" }.joined()
        try folder.write(
            "cluster.conf",
            "<cluster name=\"test\" config_version=\"1\"><clusternodes>\(elements)</clusternodes></cluster>"
        )
        let nodes = (1...2).map { "node {\nnodeid: \($0)\nname: node\($0)\nring0_addr: 10.88.0.\(100 + $0)\n}\n" }
            .joined()
        try folder.write(
            "corosync.conf",
            "totem {\nversion: 2\ntransport: udpu\ntoken: 1000\n}\nnodelist {\n\(nodes)}\n"
        )
        func start(_ name: String, _ host: Testbed.Host, _ arguments: [String]) throws -> ChildProcess {
            try ChildProcess(
                "/usr/bin/env",
                host.enterNetwork + [BuiltProgram.path] + arguments,
                input: .pipe,
                output: .null,
                error: .file("\(folder.path)/\(name).log")
            )
        }
        func bridge(_ name: String, _ host: Testbed.Host) throws -> ChildProcess {
            let file = try folder.write(
                "\(name).yaml",
                """
                cluster: test
                legacy:
                  clusterConf: cluster.conf
                  interface: eth0
                  addresses: { node1: 10.88.0.1, node2: 10.88.0.2 }
                  timers: \(LegacyNodeProcessTests.timers)
                totem: { corosyncConf: corosync.conf, interface: eth0 }
                manageAddresses: true
                fencing: { method: manual }
                state: \(name).state
                admin: \(name).sock
                """
            )
            return try start(name, host, ["run", "--config", file, "--until-input-ends"])
        }
        let members = try (1...2).map { node in
            let file = try folder.write(
                "node\(node).yaml",
                """
                protocol: cman
                cluster: test
                name: node\(node)
                id: \(node)
                expectedVotes: 2
                address: 10.88.0.\(node)
                timers: \(LegacyNodeProcessTests.timers)
                """
            )
            return try start("node\(node)", link.host, ["node", "--config", file])
        }
        func log(_ name: String) -> String {
            (try? String(contentsOfFile: "\(folder.path)/\(name).log", encoding: .utf8)) ?? ""
        }
        let first = try bridge("first", link.bridge)
        try Self.wait("both proxies are members") {
            (try? StatusClient.ask("\(folder.path)/first.sock"))?.totem.proxies.filter { $0.phase == .member }.count
                == 2
        }
        // On the same host it does not get as far as to take an address.
        let neighbour = try bridge("neighbour", link.bridge)
        try Self.wait("the neighbour has ended") { neighbour.exitStatus() != nil }
        #expect(
            neighbour.exitStatus() == 2 && log("neighbour").contains("Another bridge runs here"),
            "\(log("neighbour"))"
        )
        let second = try bridge("second", link.host)
        try Self.wait("the second has ended") { second.exitStatus() != nil }
        #expect(
            second.exitStatus() == 1 && log("second").contains("another bridge serves this cluster"),
            "\(log("second"))"
        )
        // The first has noticed nothing.
        #expect(first.exitStatus() == nil)
        #expect(try StatusClient.ask("\(folder.path)/first.sock").totem.proxies.map(\.phase) == [.member, .member])
        first.closeInput()
        try Self.wait("the first has ended") { first.exitStatus() != nil }
        for member in members {
            member.closeInput()
            try Self.wait("a member has ended") { member.exitStatus() != nil }
        }
    }
}
