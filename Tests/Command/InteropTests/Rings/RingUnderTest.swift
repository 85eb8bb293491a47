import Compat
import Foundation
import Laboratory
import LaboratorySupport

/// Runs one scenario and reports its failures.
///
/// All checks use the real daemons, their clients and the captured packets. The network is quiet between steps, so that
/// every node's log can be cut at the same point.
final class RingUnderTest {
    /// The group that every node has a process in.
    static let group = "interop"

    private let scenario: RingScenario
    private let installation: DaemonInstallation
    private let configuration: RingConfiguration
    private let testbed: Testbed
    private let clientCommand: [String]
    /// The configuration of the upgraded nodes, if there are any.
    private let upgradedConfiguration: RingConfiguration
    private let upgradedClientCommand: [String]
    /// What runs on each node.
    private var kinds: [RingScenario.Kind]
    private var hosts: [Int: Testbed.Host] = [:]
    private var members: [Int: any RingMember] = [:]
    private var retired: [any RingMember] = []
    private var parts: [[Int]] = []
    private var failedNetworks: Set<Int> = []
    /// The length of each node's log when the network was last quiet.
    private var marks: [Int: Int] = [:]
    /// Messages that the whole ring has received.
    private var exchanged = 0
    private var stepCount = 0
    private(set) var failures: [String] = []

    init(_ scenario: RingScenario, with installation: DaemonInstallation) throws {
        self.scenario = scenario
        var installation = installation
        installation.runsCman = scenario.extra == .cman
        self.installation = installation
        testbed = try Testbed()
        clientCommand = try CPGClient.compile(into: testbed.folder, for: installation)
        let keyFile = testbed.folder + "/authkey"
        // The key length that corosync-keygen uses for the oldest daemons.
        let key = Data((0..<128).map { UInt8($0) &* 37 &+ 11 })
        _ = FileManager.default.createFile(atPath: keyFile, contents: key, attributes: [.posixPermissions: 0o400])
        kinds = scenario.kinds
        configuration = RingConfiguration(
            scenario: scenario.isUpgrade ? scenario.beforeUpgrade : scenario,
            dialect: scenario.emulatesOldNodes(with: installation) ? .corosync2 : installation.dialect,
            keyFile: keyFile
        )
        upgradedConfiguration = RingConfiguration(scenario: scenario, dialect: .corosync3, keyFile: keyFile, port: 5407)
        let needsOwnClient = scenario.isUpgrade && installation.hostSystem != DaemonInstallation.system.hostSystem
        upgradedClientCommand =
            needsOwnClient ? try CPGClient.compile(into: testbed.folder, for: .system) : clientCommand
        for node in 1...scenario.kinds.count {
            hosts[node] = try testbed.addHost(node, addresses: configuration.addresses(node), system: system(of: node))
        }
    }

    /// Runs every step. Stops at the first that fails.
    func run() throws {
        let capture = try testbed.capture(to: "ring.pcap")
        defer { end() }
        try settle(after: nil) { for node in scenario.initialNodes { try start(node) } }
        for step in scenario.steps where failures.isEmpty {
            try settle(after: step) { try perform(step) }
        }
        checkRelays()
        try checkSecrets()
        end()
        checkLogs()
        do { try capture.finish() } catch { fail("\(error)") }
        if failures.isEmpty { try checkRecording(capture.file) }
    }

    // MARK: Steps

    private func perform(_ step: RingScenario.Step) throws {
        switch step {
        case .start(let node): try start(node)
        case .change(let node, let kind):
            kinds[node - 1] = kind
            try start(node)
        case .replaceRelay(let node): try (members[node] as? UpgradedMember)?.replaceRelay()
        case .delayRelay(let node, let isKilled): try (members[node] as? UpgradedMember)?.delayRelay(isKilled: isKilled)
        case .loseRules(let node): try (members[node] as? UpgradedMember)?.loseRules()
        case .hangRelay(let node): (members[node] as? UpgradedMember)?.hangRelay()
        case .loseRelay(let node): retire(node) { ($0 as? UpgradedMember)?.loseRelay() }
        case .leave(let node): retire(node) { $0.leave() }
        case .kill(let node): retire(node) { $0.kill() }
        case .freeze(let node, let seconds):
            members[node]?.freeze()
            usleep(UInt32(seconds * 1_000_000))
            members[node]?.thaw()
        case .part(let groups):
            parts = groups
            try testbed.partition(groups[0].compactMap { hosts[$0] }, from: groups[1].compactMap { hosts[$0] })
        case .heal:
            parts = []
            try testbed.heal()
        case .fail(let network):
            failedNetworks = [network]
            try testbed.cut(77 + network)
        case .restoreLink:
            // In openais, an administrator must re-enable a network.
            if installation.dialect > .openais080 { failedNetworks = [] }
            try testbed.heal()
        case .lose(let percent):
            try testbed.lose(percent)
            if step.mayBreakTheRing {
                usleep(5_000_000)
            } else {
                try sendAndAwait(Load(tag: "lossy\(percent)", count: 100, size: 1000), by: Array(members.keys))
            }
            try testbed.heal()
            // Links that are down break the ring only later, after the token and consensus timeouts.
            if step.mayBreakTheRing, scenario.network.isKnet { usleep(8_000_000) }
        case .burst(let count, let bytes):
            try sendAndAwait(Load(tag: "burst\(bytes)", count: count, size: bytes), by: Array(members.keys))
        case .expect(let votes, let node): try members[node]?.expect(votes: votes)
        case .quorum(let quorum, let nodes): awaitQuorum(quorum, of: nodes)
        }
    }

    /// Waits until all `nodes` report `quorum`.
    private func awaitQuorum(_ quorum: RingQuorum, of nodes: [Int]) {
        var views: [Int: RingQuorum] = [:]
        let isAgreed = waitUntil {
            for node in nodes { views[node] = (try? members[node]?.ringView())?.quorum }
            return nodes.allSatisfy { views[$0] == quorum }
        }
        if !isAgreed { fail("\(quorum) is wanted, and nodes say \(views.sorted { $0.key < $1.key })") }
    }

    /// Whether a node runs a daemon of `installation`, with no relay.
    private func runsInstallation(_ node: Int) -> Bool {
        kinds[node - 1] == .corosync || kinds[node - 1] == .old && !scenario.emulatesOldNodes(with: installation)
    }

    private func system(of node: Int) -> Laboratory.System {
        (runsInstallation(node) ? installation : .system).hostSystem
    }

    private func start(_ node: Int) throws {
        guard let host = hosts[node] else { return }
        // A host that keeps its system also keeps whatever an earlier relay has left behind.
        if host.system != system(of: node) { try host.reboot(into: system(of: node)) }
        switch kinds[node - 1] {
        case .old where runsInstallation(node), .corosync:
            members[node] = try CorosyncMember(
                node: UInt32(node),
                on: host,
                configuration: configuration,
                of: installation,
                client: clientCommand
            )
        case .ringbridge, .old:
            members[node] = try RingbridgeMember(
                node: UInt32(node),
                in: testbed,
                on: host,
                configuration: configuration
            )
        case .upgraded:
            members[node] = try UpgradedMember(
                node: UInt32(node),
                in: testbed,
                on: host,
                old: configuration,
                new: upgradedConfiguration,
                client: upgradedClientCommand
            )
        }
        marks[node] = 0
    }

    private func retire(_ node: Int, _ how: (any RingMember) -> Void) {
        guard let member = members.removeValue(forKey: node) else { return }
        // Messages that it could no longer send are not a failure.
        note(member.clientComplaints, of: member)
        how(member)
        retired.append(member)
    }

    /// Runs a step under traffic, waits until the connected nodes agree, has all nodes send again, and compares the
    /// deliveries since the network was last quiet.
    private func settle(after step: RingScenario.Step?, _ happening: () throws -> Void) throws {
        let what = step.map { "\($0)" } ?? "formed"
        let partsBefore = components(Set(members.keys))
        // A daemon that stops while its client's messages are queued may fail to announce that it leaves, which affects
        // the votes.
        if scenario.rule == nil {
            for (node, member) in members {
                try member.send(Load(tag: "during\(stepCount)-\(node)", count: 150, size: 300))
            }
        }
        try happening()
        guard awaitAgreement(what) else { return }
        for part in components(Set(members.keys)) {
            try sendAndAwait(Load(tag: "after\(stepCount)", count: 20, size: 2000), by: part)
        }
        if let step { compare(step, partsBefore) }
        for (node, member) in members { marks[node] = member.log.entries.count }
        stepCount += 1
    }

    /// Groups `nodes` into connected components.
    private func components(_ nodes: Set<Int>) -> [[Int]] {
        (parts.isEmpty ? [Array(1...scenario.kinds.count)] : parts).map { $0.filter(nodes.contains) }.filter {
            !$0.isEmpty
        }
    }

    // MARK: Checks

    /// Waits until the nodes of each partition list exactly each other, with one vote each, in the ring, in quorum and
    /// in the group.
    private func awaitAgreement(_ what: String) -> Bool {
        var last: [String] = []
        let agreed = waitUntil {
            last = []
            for part in components(Set(members.keys)) {
                let votes = Dictionary(uniqueKeysWithValues: part.map { (UInt32($0), 1) })
                let isMajority = 2 * part.count > scenario.kinds.count
                for node in part {
                    guard let member = members[node] else { continue }
                    // Relays send everything over both networks, and never mark one faulty.
                    let faulty = member is UpgradedMember ? failedNetworks : member.faultyNetworks
                    // The openais daemons also mark a healthy network faulty under load.
                    if installation.dialect > .openais080
                        ? faulty != failedNetworks : !faulty.isSuperset(of: failedNetworks)
                    {
                        last.append("\(node) finds networks \(faulty) faulty, not \(failedNetworks)")
                    }
                    guard member.log.view.sorted() == part.map(UInt32.init).sorted() else {
                        last.append("\(node) has \(member.log.view) in the group")
                        continue
                    }
                    guard configuration.hasQuorum else { continue }
                    let view = (try? member.ringView()) ?? RingView()
                    // With another quorum rule, the steps specify the expected result.
                    if view.votes != votes || scenario.rule == nil && view.quorum.isQuorate != isMajority {
                        last.append("\(node) sees \(view), where \(part) have one vote each of \(scenario.kinds.count)")
                    }
                }
            }
            if !last.isEmpty { usleep(100_000) }
            return last.isEmpty
        }
        if !agreed { fail("\(what): no agreement: \(last.joined(separator: "; "))") }
        return agreed
    }

    /// Has `nodes` send concurrently. Each must receive every message once, in each sender's order.
    private func sendAndAwait(_ load: Load, by nodes: [Int]) throws {
        let starts = Dictionary(uniqueKeysWithValues: nodes.map { ($0, members[$0]?.log.entries.count ?? 0) })
        var expected: [UInt32: [DeliveryLog.Message]] = [:]
        for node in nodes {
            var own = load
            own.tag += "-\(node)"
            expected[UInt32(node)] = own.messages(of: UInt32(node))
            try members[node]?.send(own)
        }
        let wanted = Set(expected.values.joined())
        func received(_ node: Int) -> [DeliveryLog.Message] {
            members[node]?.log.messages(since: starts[node] ?? 0).filter(wanted.contains) ?? []
        }
        let isComplete = waitUntil {
            usleep(20_000)
            return nodes.allSatisfy { node in
                // Check the count first, which is cheap and usually too low.
                (members[node]?.log.entries.count ?? 0) - (starts[node] ?? 0) >= wanted.count
                    && received(node).count >= wanted.count
            }
        }
        if !isComplete {
            fail(
                "\(load.tag): of \(wanted.count) messages \(nodes.map { "\($0) received \(received($0).count)" }.joined(separator: ", "))"
            )
        }
        for node in nodes {
            let messages = received(node)
            for (sender, list) in expected where messages.filter({ $0.sender == sender }) != list {
                fail("\(load.tag): \(node) does not have the messages of \(sender) once each and in order")
            }
        }
        // Daemons before corosync 3 put nothing on the wire while they are alone.
        if nodes.count > 1 { exchanged += wanted.count }
    }

    /// Nodes that saw the same memberships since the network was last quiet must have received the same messages, in
    /// the same order and between the same memberships. Nodes that stay together during a clean step must have seen the
    /// same memberships.
    private func compare(_ step: RingScenario.Step, _ partsBefore: [[Int]]) {
        let alive = Array(members.keys).sorted()
        let parts = components(Set(alive))
        for (index, one) in alive.enumerated() {
            for other in alive[(index + 1)...] {
                // A node that has just started does not share the others' history.
                guard partsBefore.joined().contains(one), partsBefore.joined().contains(other) else { continue }
                guard let first = members[one]?.log, let second = members[other]?.log else { continue }
                let (start, otherStart) = (marks[one] ?? 0, marks[other] ?? 0)
                // Include the membership that was current when the network was last quiet.
                let (views, otherViews) = (first.views(around: start), second.views(around: otherStart))
                guard views == otherViews else {
                    let stayedTogether =
                        partsBefore.contains { $0.contains(one) && $0.contains(other) }
                        && parts.contains { $0.contains(one) && $0.contains(other) }
                    // On a merge, corosync 2 reports each process separately, and corosync 3 all at once (commit
                    // 7fb24709).
                    if stayedTogether, !step.mayBreakTheRing, kinds[one - 1] == kinds[other - 1] {
                        fail("\(step): \(one) was told of \(views), \(other) of \(otherViews)")
                    }
                    continue
                }
                let (entries, otherEntries) = (Array(first.entries[start...]), Array(second.entries[otherStart...]))
                guard entries != otherEntries else { continue }
                let place = zip(entries, otherEntries).prefix { $0 == $1 }.count
                fail(
                    "\(step): on \(one) and \(other), deliveries differ from \(place) of \(entries.count) and \(otherEntries.count) on: "
                        + "\(entries.dropFirst(place).prefix(3)) and \(otherEntries.dropFirst(place).prefix(3))"
                )
            }
        }
    }

    /// Relays must know which nodes are upgraded, and enter the bypass once all are.
    private func checkRelays() {
        let hasOldNodes = kinds.contains(.old)
        for (node, member) in members {
            guard let member = member as? UpgradedMember else { continue }
            var status = ""
            let wanted =
                hasOldNodes
                ? "\(kinds.count { $0 == .upgraded }) of \(kinds.count) nodes upgraded"
                : "the relays are not needed any more"
            let isRight = waitUntil {
                status = (try? member.status()) ?? ""
                return status.contains(wanted)
            }
            if !isRight { fail("the relay of \(node) says\n\(status)where \(wanted)") }
        }
    }

    /// The ring's key must not appear, raw or encoded as digits, in any other file or in the relays' output.
    private func checkSecrets() throws {
        let key = try Data(contentsOf: URL(fileURLWithPath: configuration.keyFile)).prefix(24)
        let files = try FileManager.default.subpathsOfDirectory(atPath: testbed.folder).map {
            "\(testbed.folder)/\($0)"
        }
        for file in files where file != configuration.keyFile {
            if let content = FileManager.default.contents(atPath: file), content.range(of: key) != nil {
                fail("the key stands in \(file)")
            }
        }
        let digits = key.map { String(UInt16($0) + 0x100, radix: 16).dropFirst() }.joined()
        for member in members.values {
            let said = (member as? UpgradedMember)?.said.joined(separator: "\n") ?? ""
            if said.lowercased().contains(digits) || said.contains(key.base64EncodedString()) {
                fail("the relay of \(member.node) tells the key")
            }
        }
    }

    private func checkLogs() {
        for member in retired {
            note(member.complaints, of: member)
        }
    }

    private func note(_ complaints: [String], of member: any RingMember) {
        // A node that was in another ring when a fragmented message began cannot receive it.
        var complaints = complaints.filter {
            !scenario.mayLoseBeginnings || !$0.contains("inconsistent message fragments")
        }
        // The next relay on that node rightly warns of what the guard has done.
        if scenario.steps.contains(.loseRelay(Int(member.node))) {
            complaints.removeAll { $0.contains("ready, but the guard killed") }
        }
        if !complaints.isEmpty { fail("\(member.node) complains: \(complaints.prefix(5).joined(separator: "; "))") }
    }

    /// Our decoder must find no problem in the capture, and must find every message that all nodes received.
    private func checkRecording(_ file: String) throws {
        let key = ["--key", configuration.keyFile]
        let wrong = try Ringbridge.run(["decode", file, "-Y", "problems", "-c", "5"] + key)
        if !wrong.isEmpty { fail("the decoder finds faults: \(wrong)") }
        let counts = try Ringbridge.run(["decode", file, "-q", "-z", "carried", "-z", "types"] + key)
        func sum(_ message: String, column: Int) -> Int {
            counts.split(separator: "\n").reduce(0) { sum, line in
                let words = line.split(separator: " ")
                return words.contains(Substring(message)) && words.count > column
                    ? sum + (Int(words[column]) ?? 0) : sum
            }
        }
        // The messages of a temporary singleton ring may not have reached the wire.
        if sum("cpg.mcast", column: 2) < exchanged {
            fail("everyone received \(exchanged) messages, the recording holds\n\(counts)")
        }
        if sum("token", column: 2) < exchanged / 200 || sum("join", column: 2) == 0 {
            fail("implausible recording:\n\(counts)")
        }
    }

    private func fail(_ text: String) {
        var text = text
        if failures.isEmpty {
            for (node, member) in members.sorted(by: { $0.key < $1.key }) { text += "\n--- \(node):\n\(member.tail)" }
        }
        failures.append(text)
    }

    private func end() {
        for node in members.keys.sorted() { retire(node) { $0.leave() } }
    }
}
