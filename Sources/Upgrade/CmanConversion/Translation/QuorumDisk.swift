import Configuration
import Reporting

/// A `<quorumd>`, and what replaces its heuristics (qdisk(5)).
struct QuorumDisk {
    struct Heuristic {
        var words: [String]
        var score: Int
        /// The seconds between two runs, and how many may fail.
        var interval: Int
        var attempts: Int
        var line: Int

        /// Whether it runs without a shell.
        var isPlain: Bool {
            !words.isEmpty
                && words.joined().allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "/._-=:,".contains($0)) }
        }

        /// The host, if all that it does is to ping one. Another option, such as an interface, changes the test.
        var pingTarget: String? {
            guard isPlain, words[0].split(separator: "/").last == "ping" else { return nil }
            var rest = words.dropFirst()
            var hosts: [String] = []
            while let word = rest.popFirst() {
                if ["-c", "-w", "-W", "-t", "-i"].contains(word) {
                    _ = rest.popFirst()
                } else if !word.hasPrefix("-") {
                    hosts.append(word)
                } else if !word.dropFirst().allSatisfy({ $0.isNumber || "cwWtiqn.".contains($0) }) {
                    return nil
                }
            }
            return hosts.count == 1 ? hosts[0] : nil
        }
    }

    /// The hosts of which a node must reach `needed`.
    struct Connectivity {
        var hosts: [String]
        var needed: Int
    }

    private static let attribute = "pingd"
    private static let shortestInterval = 10

    let line: Int
    let heuristics: [Heuristic]
    private let minimumScore: Int
    private let log: ConversionLog

    /// Nil if there is none. qdiskd does not start without a label or a device.
    init?(in root: ConfElement, log: ConversionLog) {
        let disks = root.children.filter { $0.name == "quorumd" && ($0.peek("label") ?? $0.peek("device")) != nil }
        guard let disk = disks.first else { return nil }
        self.log = log
        line = disk.line
        disk.accept("label", "device", "votes", "interval", "tko", "master_wins")
        heuristics = disk.elements("heuristic").map { element in
            Heuristic(
                words: Self.words(of: element.take("program") ?? ""),
                score: max(RgmanagerValue.number(element.take("score")), 1),
                interval: max(RgmanagerValue.number(element.take("interval")), 1),
                attempts: max(RgmanagerValue.number(element.take("tko")), 1),
                line: element.line
            )
        }
        let configured = RgmanagerValue.number(disk.take("min_score"))
        minimumScore = configured > 0 ? configured : (heuristics.map(\.score).reduce(0, +) + 1) / 2
    }

    /// Without the redirections that only discard its output.
    private static func words(of program: String) -> [String] {
        let redirections: Set<Substring> = [">/dev/null", "1>/dev/null", "2>/dev/null", "&>/dev/null", "2>&1"]
        let words = program.replacing("> /dev/null", with: ">/dev/null").split(separator: " ")
        return words.filter { !redirections.contains($0) }.map(String.init)
    }

    /// Nil if a node can pass without any ping. Where the scores leave a doubt, the node passes.
    var connectivity: Connectivity? {
        let pings = heuristics.filter { $0.pingTarget != nil }
        let missing = minimumScore - heuristics.filter { $0.pingTarget == nil }.map(\.score).reduce(0, +)
        guard missing > 0, let best = pings.map(\.score).max() else { return nil }
        return Connectivity(
            hosts: pings.compactMap(\.pingTarget),
            needed: min((missing + best - 1) / best, pings.count)
        )
    }

    /// The heuristics that a quorum device runs. All of them must pass, so they are kept only if that was so before.
    var deviceHeuristics: [Heuristic] {
        let total = heuristics.map(\.score).reduce(0, +)
        return heuristics.filter { $0.isPlain && total - $0.score < minimumScore }
    }

    /// Keeps the services off a node that cannot reach the hosts, and reports each heuristic that is lost.
    func addHeuristics(to cib: inout PacemakerConfiguration, hasDevice: Bool) {
        let connectivity = cib.groups.isEmpty ? nil : connectivity
        let inDevice = Set(hasDevice ? deviceHeuristics.map(\.line) : [])
        for heuristic in heuristics where heuristic.pingTarget == nil || connectivity == nil {
            if inDevice.contains(heuristic.line) {
                log.note(.behaviour, heuristic.line, "the quorum device runs this heuristic, but only to break a tie")
            } else {
                log.note(
                    .downtime,
                    heuristic.line,
                    "nothing runs this heuristic any more: add a resource that monitors the same"
                )
            }
        }
        guard let connectivity else { return }
        let pings = heuristics.filter { $0.pingTarget != nil }
        let hosts =
            pings.count == 1
            ? "cannot reach its host" : "reaches fewer than \(connectivity.needed) of the \(pings.count) hosts"
        let effect = "a node that \(hosts) now loses its services, and does not reboot"
        // Pacemaker counts the hosts, so the weakest ones that suffice now must have sufficed before.
        let weakest = pings.map(\.score).sorted().prefix(connectivity.needed).reduce(0, +)
        let others = heuristics.filter { $0.pingTarget == nil }.map(\.score).reduce(0, +)
        for ping in pings {
            log.note(.behaviour, ping.line, effect)
            guard weakest + others < minimumScore else { continue }
            log.note(.task, ping.line, "the scores are lost, so add a clone of ping for each host that must answer")
        }
        var operations = OperationTranslation.defaults(for: .ip)
        for index in operations.indices where operations[index].name == .monitor {
            operations[index].interval = max(pings.map(\.interval).min() ?? 0, Self.shortestInterval)
        }
        let patience = pings.map { $0.interval * $0.attempts }.max() ?? 0
        let primitive = PacemakerConfiguration.Primitive(
            id: cib.identifiers.make("ping"),
            agent: .init(standard: "ocf", provider: "pacemaker", type: "ping"),
            parameters: [
                "host_list": connectivity.hosts.joined(separator: " "), "name": Self.attribute, "multiplier": "1",
                // Longer than a monitor's interval, so that all nodes report the loss of a host together.
                "dampen": "\(max(patience, 2 * Self.shortestInterval))s",
            ],
            operations: operations
        )
        let id = cib.identifiers.make("\(primitive.id)-clone")
        cib.clones.append(.init(id: id, members: [primitive], meta: ["target-role": "Started"]))
        // A node that has not reported yet is not banned.
        let tests: [PacemakerConfiguration.Expression] = [
            .init(Self.attribute, .isDefined), .init(Self.attribute, .isBelow, "\(connectivity.needed)"),
        ]
        for group in cib.groups.map(\.id) {
            cib.add(.score("-INFINITY", resource: group, where: tests), named: "\(group)-needs-ping")
        }
    }
}
