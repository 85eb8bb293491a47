import CmanTools
import EngineKit
import Testing
import WireFormat

@Suite struct PacketFilterTests {
    private static let routes = [
        "192.0.2.0/24 dev eth0 proto kernel scope link src 192.0.2.1", "10.1.0.0/16 dev eth1",
        "default via 192.0.2.254 dev eth0",
    ]
    private static let stock = [
        "-A INPUT -m state --state RELATED,ESTABLISHED -j ACCEPT", "-A INPUT -p icmp -j ACCEPT",
        "-A INPUT -i lo -j ACCEPT", "-A INPUT -p tcp --dport 22 -m recent --update --seconds 60 -j DROP",
        "-A INPUT -p tcp ! --syn -m state --state NEW -j DROP", "-A INPUT -m limit --limit 5/min -j LOG",
    ]

    private func filter(_ rules: [String], policy: String = "ACCEPT") -> PacketFilter {
        let lines =
            ["# Generated", "*filter", ":INPUT \(policy) [0:0]", ":a - [0:0]", ":b - [0:0]"] + rules + ["COMMIT"]
        return PacketFilter(rules: lines, routes: Self.routes, of: .ipv4)
    }

    @Test(
        arguments: [
            ("-p tcp -m state --state NEW -m tcp --dport 7000", ["0.0.0.0/0"], true),
            ("-s 192.0.2.0/255.255.255.0 -p tcp -m multiport --dports 80,6000:7000", ["192.0.2.0/24"], true),
            ("-s ! 128.0.0.0/1", ["0.0.0.0/1"], true), ("! -s 128.0.0.0/1", ["0.0.0.0/1"], true),
            ("-i eth1", ["10.1.0.0/16"], true), ("-i eth+", ["0.0.0.0/0"], true), ("-i virbr0", [], true),
            ("-m iprange --src-range 10.0.0.1-10.0.0.4", ["10.0.0.1/32", "10.0.0.2/31", "10.0.0.4/32"], true),
            (#"-s 10.0.0.1 -m comment --comment "not \" -s 10.0.0.2""#, ["10.0.0.1/32"], true),
            ("-p tcp --tcp-flags FIN,SYN,RST,ACK SYN -d 192.0.2.80", ["0.0.0.0/0"], true),
            ("-p udp --dport 7000", [], true), ("-p tcp --dport ! 7000", [], true), ("-d 224.0.0.0/4", [], true),
            ("-m addrtype --dst-type MULTICAST", [], true), ("-p tcp --sport 53", [], true),
            ("-m mac --mac-source 02:00:00:00:00:01", [], false), ("-m set --match-set shops src", [], false),
            ("-s shop.example", [], false), ("-s 10.0.0.0/255.0.255.0", [], false), ("-m socket", [], false),
        ] as [(String, [String], Bool)]
    )
    func aRuleAdmitsWhatItNames(_ rule: String, networks: [String], isExact: Bool) {
        let rules =
            Self.stock + ["-A INPUT \(rule) -j ACCEPT", "-A INPUT -j REJECT --reject-with icmp-host-prohibited"]
        let target = PacketFilter.Target(port: 7000, transport: .tcp, address: IPAddress("192.0.2.80"))
        let admission = filter(rules).admission(to: target)
        #expect(admission.certain.networks == networks)
        #expect((admission.certain == admission.possible) == isExact)
    }

    @Test func whatCannotBeReadAdmitsNobodyForCertain() {
        #expect(PacketFilter(rules: [], routes: nil, of: .ipv6).networks(reaching: 80) == ["::/0"])
        let unreadable = [
            PacketFilter(rules: nil, routes: nil, of: .ipv4), filter(["-I INPUT -j DROP"]),
            filter(["-A INPUT -j a", "-A a -j a", "-A a -j a"]), filter(["-A INPUT -j NFQUEUE"]),
            PacketFilter(rules: ["*raw", "-A PREROUTING -i eth0 -j DROP"], routes: nil, of: .ipv4),
        ]
        for filter in unreadable {
            let admission = filter.admission(to: .init(port: 80, transport: .tcp))
            #expect(admission.certain.isEmpty)
            #expect(admission.possible.isAll)
        }
    }

    private struct Rule {
        var chain: String
        var first: UInt32
        var length: UInt32
        var isNegated: Bool
        var port: UInt16
        var isRandom: Bool
        var target: String

        var text: String {
            let jump = target.hasPrefix("goto ") ? "-g \(target.suffix(1))" : "-j \(target)"
            return "-A \(chain) \(isNegated ? "! " : "")-s 10.0.0.\(first)/\(length) -p tcp --dport \(port) "
                + (isRandom ? "-m statistic --mode random " : "") + jump
        }

        func matches(_ host: UInt32) -> Bool { port == 80 && ((host ^ first) >> (32 - length) == 0) != isNegated }
    }

    /// Passes one packet through the rules, as the kernel does. Nil if it returns from `chain`.
    private func verdict(_ rules: [Rule], _ chain: String, _ host: UInt32, _ random: inout RandomSource) -> Bool? {
        for rule in rules where rule.chain == chain && rule.matches(host) {
            if rule.isRandom, Bool.random(using: &random) { continue }
            switch rule.target {
            case "ACCEPT", "DROP": return rule.target == "ACCEPT"
            case "RETURN": return nil
            case "LOG": continue
            default:
                let inner = verdict(rules, String(rule.target.suffix(1)), host, &random)
                if inner != nil || rule.target.hasPrefix("goto ") { return inner }
            }
        }
        return nil
    }

    @Test(arguments: 1...200 as ClosedRange<UInt64>) func theAdmissionBoundsEveryPacket(seed: UInt64) {
        var random = RandomSource(seed: seed)
        let inner = ["INPUT": ["a", "b", "goto a"], "a": ["b", "goto b"], "b": []]
        let rules = (0..<14).map { _ in
            let chain = ["INPUT", "a", "b"][Int.random(in: 0..<3, using: &random)]
            let targets = ["ACCEPT", "DROP", "RETURN", "LOG"] + inner[chain, default: []]
            return Rule(
                chain: chain,
                first: .random(in: 0..<32, using: &random),
                length: .random(in: 27...32, using: &random),
                isNegated: Int.random(in: 0..<4, using: &random) == 0,
                port: Int.random(in: 0..<5, using: &random) == 0 ? 81 : 80,
                isRandom: seed.isMultiple(of: 2) && Int.random(in: 0..<4, using: &random) == 0,
                target: targets[Int.random(in: targets.indices, using: &random)]
            )
        }
        let isOpen = Bool.random(using: &random)
        let admission = filter(rules.map(\.text), policy: isOpen ? "ACCEPT" : "DROP")
            .admission(to: .init(port: 80, transport: .tcp))
        if !rules.contains(where: \.isRandom) { #expect(admission.certain == admission.possible) }
        for host in 0..<64 as Range<UInt32> {
            let address = IPAddress(ipv4: 0x0A00_0000 + host)
            let verdicts = Set((0..<8).map { _ in verdict(rules, "INPUT", host, &random) ?? isOpen })
            if verdicts.contains(false) { #expect(!admission.certain.contains(address)) }
            if verdicts.contains(true) { #expect(admission.possible.contains(address)) }
        }
        let networks = admission.certain.networks.compactMap { AddressSet($0[...], of: .ipv4) }
        #expect(networks.reduce(AddressSet(noneOf: .ipv4)) { $0.union($1) } == admission.certain)
    }
}
