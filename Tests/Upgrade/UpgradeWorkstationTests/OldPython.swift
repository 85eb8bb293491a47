import CmanTools
import Foundation
import Testing
import UpgradeDriver

@testable import UpgradeWorkstation

/// The Python 2 of the old mock systems (docs/internals/testing.md).
enum OldPython {
    private static let environment = ProcessInfo.processInfo.environment

    static let isRequired = environment["CI"] != nil || environment["RINGBRIDGE_PYTHON"] != nil

    static let path: String? = {
        let repository = #filePath.split(separator: "/").dropLast(4).joined(separator: "/")
        let named = environment["RINGBRIDGE_PYTHON"] ?? "/\(repository)/.build/python2/bin/python2.7"
        let path = URL(fileURLWithPath: named).resolvingSymlinksInPath().path
        return FileManager.default.isExecutableFile(atPath: path) ? path : nil
    }()
}

@Suite(.enabled(if: geteuid() == 0, "the mock systems need root")) struct OldPythonTests {
    @Test(.enabled(if: OldPython.path != nil || OldPython.isRequired, "needs Python 2: run `scripts/setup long`"))
    func anOldSystemRunsTheScriptsUnderPython2() throws {
        let query = ShellCommand(python: "import sys; print(sys.version_info[0])", [])
        let system = try MockSystem("", isOld: true)
        let answers = try withExtendedLifetime(system) { try system.access.shell.ask([query]) }
        #expect(answers.map(\.output) == ["2"])
    }
}
