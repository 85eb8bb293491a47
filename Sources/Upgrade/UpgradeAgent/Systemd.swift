import Glibc
import Masking
import UpgradeDriver

/// Reads the state of the node's units, and why one has not started.
enum Systemd {
    private static let quotedLines = 3
    private static let longestQuote = 600

    /// systemctl says only that a start has failed, so this adds what `unit` itself has logged meanwhile.
    static func quotingLog(
        of unit: String,
        journalctl: ([String]) throws -> String = { try Tool.run("journalctl", $0, isParsed: true, seconds: 20) },
        ifFailing start: () throws -> Void
    ) throws {
        let began = time(nil)
        do { try start() } catch var failure as Tool.Failure {
            // journald may not have read the unit's last words yet.
            _ = try? journalctl(["--sync"])
            let selection = ["--since=@\(began)", "--lines=\(quotedLines)", "_SYSTEMD_UNIT=\(unit)"]
            let log = (try? journalctl(["--quiet", "--output=cat"] + selection)) ?? ""
            let lines = log.split(whereSeparator: \.isNewline).map { Secrets.masked(String($0)) }
            if !lines.isEmpty { failure.output = "it has logged: \(lines.joined(separator: " ").suffix(longestQuote))" }
            throw failure
        }
    }

    static func stopsWhenUnneeded(_ unit: ServiceUnit) throws -> Bool {
        let arguments = ["show", "--all", "--property=StopWhenUnneeded", "--", unit.rawValue]
        let text = try Tool.run("systemctl", arguments, isParsed: true, seconds: 20)
        return NodeFiles.variable("StopWhenUnneeded", in: text) == "yes"
    }

    static func states() throws -> [ServiceUnit: NodeReport.UnitState] {
        let arguments =
            ["show", "--property=Id,LoadState,ActiveState,UnitFileState"] + ServiceUnit.allCases.map(\.rawValue)
        var states = try states(from: try Tool.run("systemctl", arguments, isParsed: true, seconds: 20))
        // A mask outlives the package.
        for (unit, state) in states where state.isMasked {
            states[unit]?.isInstalled = ["/usr/lib", "/lib", "/usr/local/lib", "/run"].contains {
                access("\($0)/systemd/system/\(unit.rawValue)", F_OK) == 0
            }
        }
        return states
    }

    /// Reads a block of `NAME=VALUE` lines for each unit, in the order in which they were asked for.
    static func states(from text: String) throws -> [ServiceUnit: NodeReport.UnitState] {
        let blocks = text.split(separator: "\n\n").map(String.init)
        let areComplete = blocks.allSatisfy { $0.contains("LoadState=") && $0.contains("ActiveState=") }
        guard blocks.count == ServiceUnit.allCases.count, areComplete else {
            throw Tool.unreadable("systemctl show")
        }
        let states = blocks.map { block in
            var state = NodeReport.UnitState()
            state.isInstalled = NodeFiles.variable("LoadState", in: block) != "not-found"
            state.isActive = !["inactive", "failed"].contains(NodeFiles.variable("ActiveState", in: block))
            state.isMasked = NodeFiles.variable("LoadState", in: block) == "masked"
            state.isEnabled = NodeFiles.variable("UnitFileState", in: block) == "enabled"
            return state
        }
        return Dictionary(uniqueKeysWithValues: zip(ServiceUnit.allCases, states))
    }
}
