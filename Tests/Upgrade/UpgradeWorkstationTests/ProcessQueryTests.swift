import CmanConversion
import CmanTools
import Reporting
import TestSupport
import Testing

@testable import UpgradeWorkstation

/// The way from cluster.conf to a node's kernel. lab/tests/test_service_processes.py has the kinds of daemons.
@Suite struct ProcessQueryTests {
    private func makeClues(_ resources: String, in name: String = "a") throws -> ProcessQuery.Clues? {
        let text = "<cluster><rm><service name='\(name)'>\(resources)</service></rm></cluster>"
        let service = try ClusterConfDocument(text, file: "").services[0]
        return ProcessQuery.Clues(of: service.name, probes: Array(service.probes().values))
    }

    @Test func aProbeGivesItsWordsBack() {
        let pieces = ["", " ", "'", "\\", "\"", "a", "\n", "\u{301}", "$("]
        let words = pieces.flatMap { first in pieces.flatMap { second in pieces.map { first + second + $0 } } }
        for pair in zip(words, words.reversed()).map({ [$0, $1] }) {
            #expect(ShellProbe(rawValue: Shell.line(pair)).words == pair)
        }
    }

    @Test func addressesAndStorageHaveNoProcesses() throws {
        #expect(try makeClues("<ip address='192.0.2.1'/><netfs name='n' mountpoint='/n'/>") == nil)
    }

    @Test func theArgumentsHaveEachInstanceAndNoPassword() throws {
        let resources = "<script name='s t' file='/opt/s -x'/><apache name='w'/><queue name='q' password='secret'/>"
        let expected = [
            "service=service:a", "variable=OCF_RESKEY_service_name=a", "variable=OCF_RESOURCE_INSTANCE=queue:q",
            "variable=OCF_RESOURCE_INSTANCE=apache:w", "variable=OCF_RESOURCE_INSTANCE=script:s t", "script=/opt/s",
            "daemon=/var/run/cluster/apache/apache:w",
        ]
        #expect(ProcessQuery(try #require(try makeClues(resources))).arguments == expected)
    }

    @Test func aDaemonIsFoundByItsPidFileAndThenByItsNote() throws {
        let folder = try TemporaryFolder()
        let path = folder.path
        let script = try folder.writeScript("script", "pidfile=\(path)/till.pid")
        _ = try folder.writeScript("tilld", "echo $$ > \(path)/till.pid; while [ -e $0 ]; do sleep 0.1; done")
        let shell = NodeShell.local
        let start = "setsid -f env -i \(path)/tilld > /dev/null 2>&1; until [ -s \(path)/till.pid ]; do sleep 0.1; done"
        _ = try shell.ask([ShellCommand(start)])
        var clues = try #require(try makeClues("<script name='\(path)' file='\(script)'/>", in: path))
        func isAlive() throws -> Bool {
            let command = ShellProbe(processesOf: ProcessQuery(clues)).completeCommand(text: "probe")
            return try shell.ask([command])[0].holds()
        }
        #expect(try !isAlive())
        let list = try shell.processes(ProcessQuery(clues, beside: []))
        #expect(list.processes.first?.name == "tilld")
        clues.noted = [list]
        #expect(try isAlive())
        let id = try #require(list.processes.first).id
        _ = try shell.ask([ShellCommand("kill \(id); while grep -qs '^State:.[^Z]' /proc/\(id)/status; do :; done")])
        #expect(try !isAlive())
    }
}
