import ClusterServices
import TestSupport
import Testing
import TotemNode
import TotemWire

/// The logs of the captured daemons' clients.
private struct ClientLog {
    var node: UInt32
    var name: String
    var pid: UInt32
    /// Changes and messages of each group, in order.
    var lines: [String: [String]]

    static func logs(of name: String) throws -> [ClientLog] {
        var logs: [ClientLog] = []
        var isInside = false
        for line in try TestSupport.text(of: "corosync/\(name).truth.txt").split(separator: "\n") {
            let words = line.split(separator: " ")
            if line.hasPrefix("## ") {
                isInside = line.hasPrefix("## CLIENT LOG")
                guard isInside else { continue }
                let parts = words[3].split(separator: ".")
                logs.append(ClientLog(node: UInt32(parts[0]) ?? 0, name: String(parts[1]), pid: 0, lines: [:]))
            } else if isInside, words.count > 2 {
                let last = logs.count - 1
                if words[1] == "START" { logs[last].pid = UInt32(words[2].dropFirst(4)) ?? 0 }
                guard words[1] == "CONFCHG" || words[1] == "DELIVER" else { continue }
                let group = String(words[2].dropFirst("group=".count))
                let text =
                    words[1] == "DELIVER" ? words[3...6].joined(separator: " ") : words[3...].joined(separator: " ")
                logs[last].lines[group, default: []].append(text)
            }
        }
        return logs
    }
}

private func fnv1a(_ bytes: [UInt8]) -> UInt32 {
    bytes.reduce(0x811C_9DC5) { ($0 ^ UInt32($1)) &* 0x0100_0193 }
}

extension RecordedNode {
    /// The log that a local client with process id `pid` would write about `group`.
    fileprivate func log(of pid: UInt32, in group: String) -> [String] {
        var lines: [String] = []
        var isMember = false
        let client = CPGProcess(node: node, pid: pid)
        for (event, payload) in events {
            switch event {
            case .group(let membership) where membership.group == group:
                if membership.joined.contains(where: { $0.process == client }) { isMember = true }
                guard isMember else { continue }
                let members = membership.members.map { "\($0.node)/\($0.pid)," }.joined()
                func text(_ changes: [CPGMembership.Change]) -> String {
                    changes.map { "\($0.process.node)/\($0.process.pid)/r\($0.reason.rawValue)," }.joined()
                }
                let ownLeave = membership.left.first { $0.process == client }
                if ownLeave?.reason != .processDown {
                    lines.append("members=\(members) left=\(text(membership.left)) joined=\(text(membership.joined))")
                }
                if ownLeave != nil { isMember = false }
            case .message(group, let sender, _) where isMember:
                var digest = String(fnv1a(payload), radix: 16)
                digest = String(repeating: "0", count: 8 - digest.count) + digest
                lines.append("from=\(sender.node) pid=\(sender.pid) len=\(payload.count) fnv=\(digest)")
            default:
                continue
            }
        }
        return lines
    }
}

/// Our services report the same members, reasons and messages, in the same order, as the captured daemons reported to
/// their clients.
@Suite(.slow) struct RecordedClients {
    @Test(arguments: [
        "3.1.7-udpu-cpg", "3.1.7-udp-cpg", "3.1.7-udpu-large", "3.1.7-udpu-stop", "3.1.7-udp-stop", "3.1.7-udpu-kill",
        "3.1.7-udp-kill",
        "3.1.7-udpu6-kill", "3.1.7-udp-partition", "3.1.7-udp-recovery", "3.1.7-udpu-loss", "3.1.7-udp-loss",
        "needle2.4-udp-cpg", "needle2.4-udpu-cpg", "needle2.4-udp-large", "needle2.4-udp-stop", "needle2.4-udpu-stop",
        "needle2.4-udp-kill", "needle2.4-udpu-kill", "needle2.4-udp-partition", "needle2.4-udpu-partition",
        "needle2.4-udpu-small",
        "needle2.4-udpu-loss", "needle2.4-udp-aes256-sha1-small", "needle2.4-udpu-secauth-small",
        "flatiron1.4-udpu-cpg", "flatiron1.4-udp-large", "flatiron1.4-udpu-large", "flatiron1.4-udp-stop",
        "flatiron1.4-udpu-stop",
        "flatiron1.4-udp-kill", "flatiron1.4-udp-partition", "flatiron1.4-udpu-partition", "flatiron1.4-udp-recovery",
        "flatiron1.4-udp-nss-small", "flatiron1.4-udpu-sober-large",
    ])
    func everyClientIsToldTheSame(_ name: String) throws {
        let recording = try #require(TotemRecording.all.first { $0.name == "corosync/\(name).pcap" })
        var compared = 0
        for log in try ClientLog.logs(of: name) {
            // Before corosync 3, the messages of a singleton ring do not reach the wire.
            if name.hasSuffix("partition"), log.node == 3, recording.generation < .corosync3 { continue }
            var player = RecordedNode(
                node: log.node,
                of: recording.generation,
                configuration: ProcessorConfiguration(nodeID: log.node, nodes: [1, 2, 3])
            )
            try player.play(recording.name, first: [1, 2, 3])
            for (group, lines) in log.lines {
                // The daemon of node 3 is killed with its client; the log ends there.
                let isKilled = name.hasSuffix("kill") && log.node == 3
                let ours = player.log(of: log.pid, in: group)
                #expect(
                    (isKilled ? Array(ours.prefix(lines.count)) : ours) == lines,
                    "client \(log.node).\(log.name) in group \(group)"
                )
                compared += lines.count
            }
        }
        #expect(compared > 3)
    }

    @Test(arguments: ["wt-f5586a7-cpg-small", "wt-f5586a7-secauth-cpg", "wt-f5586a7-cpg-large"])
    func everyClientOfOpenaisIsToldTheSame(_ name: String) throws {
        let nodes: [UInt32] = [0x0104_4D0A, 0x0204_4D0A, 0x0304_4D0A]
        var compared = 0
        for (index, node) in nodes.enumerated() {
            guard let log = try OpenaisClientLog(node: node, number: index + 1, in: name) else { continue }
            var configuration = ProcessorConfiguration(nodeID: node, nodes: nodes)
            configuration.quorum = nil
            var player = RecordedNode(node: node, of: .openais080, configuration: configuration)
            try player.play("openais/\(name).pcap", first: nodes)
            let ours = player.openaisLog(of: log.pid, in: log.group)
            compared += ours.count
            // The larger captures lack some packets that the daemons received; the remaining ones must be reported in
            // the same order.
            guard name != "wt-f5586a7-cpg-small" else {
                #expect(ours == log.lines, "client on node \(index + 1)")
                continue
            }
            var rest = log.lines[...]
            for line in ours {
                guard let place = rest.firstIndex(of: line) else {
                    Issue.record("client on node \(index + 1): \(line) was told in another place, or not at all")
                    break
                }
                rest = rest[(place + 1)...]
            }
        }
        #expect(compared > 10)
    }
}

/// The log of the first CPG client on an openais node.
private struct OpenaisClientLog {
    var group = ""
    var pid: UInt32 = 0
    var lines: [String] = []

    init?(node: UInt32, number: Int, in name: String) throws {
        var isInside = false
        for line in try TestSupport.text(of: "openais/\(name).truth.txt").split(separator: "\n") {
            if line.hasPrefix("# ") {
                if !lines.isEmpty { break }
                isInside = line.hasPrefix("# client output on node \(number) ")
                continue
            }
            let words = line.split(separator: " ").map(String.init)
            guard isInside, words.count > 3 else { continue }
            if words[1] == "CMD", words[2] == "cjoin" { group = words[3] }
            if words[1] == "CPGCONF" {
                lines.append(Self.changes(words))
                if pid == 0, let joined = words.last { pid = UInt32(joined.split(separator: "/")[1]) ?? 0 }
            } else if words[1] == "CPG" {
                lines.append(words[3...10].joined(separator: " "))
            }
        }
        if lines.isEmpty { return nil }
    }

    /// A member's reason is uninitialised memory.
    private static func changes(_ words: [String]) -> String {
        var list = ""
        return words[3...].map { word in
            if ["members", "left", "joined"].contains(word) { list = word }
            return list == "members" && word.contains("/")
                ? word.split(separator: "/").prefix(2).joined(separator: "/") : word
        }.joined(separator: " ")
    }
}

extension RecordedNode {
    /// The log that a local openais client with process id `pid` would write about `group`.
    fileprivate func openaisLog(of pid: UInt32, in group: String) -> [String] {
        func hexadecimal(_ number: UInt32) -> String {
            let text = String(number, radix: 16)
            return String(repeating: "0", count: 8 - text.count) + text
        }
        func text(_ process: CPGProcess) -> String { "\(hexadecimal(process.node))/\(process.pid)" }
        let client = CPGProcess(node: node, pid: pid)
        var lines: [String] = []
        var isMember = false
        for (event, payload) in events {
            switch event {
            // The test client includes the terminating NUL in the name.
            case .group(let membership) where membership.group == "\(group)\0":
                if membership.joined.contains(where: { $0.process == client }) { isMember = true }
                guard isMember else { continue }
                func changes(_ list: [CPGMembership.Change]) -> [String] {
                    list.map { "\(text($0.process))/r\($0.reason.rawValue)" }
                }
                let ownLeave = membership.left.first { $0.process == client }
                if ownLeave?.reason != .processDown {
                    let words = ["members"] + membership.members.map(text) + ["left"] + changes(membership.left)
                    lines.append((words + ["joined"] + changes(membership.joined)).joined(separator: " "))
                }
                if ownLeave != nil { isMember = false }
            case .message("\(group)\0", let sender, _) where isMember:
                let sum = hexadecimal(payload.reduce(UInt32(0)) { $0 &* 31 &+ UInt32($1) })
                lines.append("node \(hexadecimal(sender.node)) pid \(sender.pid) len \(payload.count) sum \(sum)")
            default:
                continue
            }
        }
        return lines
    }
}
