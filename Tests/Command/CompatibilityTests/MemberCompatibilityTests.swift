import ClusterTransport
import Foundation
import LinuxRuntime
import NodeProgram
import TestSupport
import Testing

/// `ringbridge node` as a program that drives it knows it: the commands that it takes, and what its events have in
/// them.
@Suite(.slow, Lanes(2)) struct MemberCompatibilityTests {
    /// `members/*.steps` tells a conversation of two members: who is run, told a line, waited for until it says
    /// something, or to end. What the members of that release said is beside it.
    @Test(arguments: Release.having("members"), ["cman", "corosync"])
    func eventsHaveEveryKey(_ release: Release, _ kind: String) throws {
        let folder = try TemporaryFolder()
        let site = try LoopbackSite()
        let network = "\(site.address(1))".dropLast()
        let configuration = try release.text(of: "members/\(kind).yaml").replacing("127.9.1.", with: network)
            .replacing("port: 20009", with: "port: \(site.legacyPort)").replacing(
                "port: 45009",
                with: "port: \(site.totemPort)"
            )
        var members: [Substring: NodeClient] = [:]
        for step in try release.lines(of: "members/\(kind).steps") {
            let words = step.split(separator: " ", maxSplits: 2)
            let rest = words.count > 2 ? String(words[2]) : ""
            switch words[1] {
            case "run":
                let path = try folder.write("\(words[0]).yaml", configuration.replacing("$ID", with: words[0]))
                members[words[0]] = try NodeClient(
                    executable: BuiltProgram.path,
                    arguments: ["node", "--config", path, "--json"]
                        + (kind == "cman" ? [] : ["--state", "\(folder.path)/state"]),
                    log: "\(folder.path)/log"
                )
            case "say": #expect(try #require(members[words[0]]).send(rest))
            case "wait":
                try wait(for: try #require(members[words[0]]), step) { $0.lines.contains { $0.contains(rest) } }
            case "end":
                let member = try #require(members[words[0]])
                try wait(for: member, step) { $0.process.exitStatus() != nil }
                member.poll()
                #expect(member.process.exitStatus() == Int32(rest))
            default: Issue.record("\(step) is no step")
            }
        }
        let events = try members.values.flatMap(\.lines).map { try JSONValue($0) }
        let old = try release.lines(of: "members/\(kind).events")
        try #require(!old.isEmpty)
        for line in old {
            let event = try JSONValue(line)
            #expect(
                events.contains { $0["event"] == event["event"] && $0.hasShape(of: event) },
                "nobody said anything like \(line)"
            )
        }
    }

    private func wait(for member: NodeClient, _ step: String, until condition: (NodeClient) -> Bool) throws {
        // The bound only serves to fail instead of hanging.
        let end = Date().addingTimeInterval(40)
        while !condition(member) {
            try #require(Date() < end, "\(step): it said \(member.lines.suffix(20).joined(separator: "\n"))")
            usleep(5000)
            member.poll()
        }
    }
}
