import Foundation
import Testing

@testable import UpgradeWorkstation

/// A hook that tests no application proves nothing.
@Suite struct HealthHookTests {
    private func testsApplication(_ script: String, settings: String = "") throws -> Bool {
        let folder = FileManager.default.temporaryDirectory.appending(path: UUID().uuidString)
        try FileManager.default.createDirectory(at: folder, withIntermediateDirectories: false)
        defer { try? FileManager.default.removeItem(at: folder) }
        try script.write(to: folder.appending(path: "healthy"), atomically: false, encoding: .utf8)
        try settings.write(to: folder.appending(path: "settings.sh"), atomically: false, encoding: .utf8)
        return HealthHook.testsApplication(at: folder.appending(path: "healthy").path)
    }

    @Test(arguments: [
        ("", false), ("health_command=(true)", false), ("# health_command=(check)", false),
        ("health_command=( ) # (check)", false), ("health_command=''", false),
        ("serving_command=(check)", false), ("health_command=(check --max-lag 5)", true),
        ("health_command=(\n  check\n)", true), ("health_command=check", true),
    ])
    func theShippedHookNeedsACommand(setting: String, expected: Bool) throws {
        let settings = "\(EmbeddedFiles.settings_sh)\n\(setting)\n"
        #expect(try testsApplication(EmbeddedFiles.healthy_sh, settings: settings) == expected)
    }

    @Test(arguments: [
        ("", false), ("#!/bin/sh\nset -e\n# to do\nexit 0\n", false), ("#!/bin/sh\nssh -- \"$2\" check\n", true),
    ])
    func anEmptyHookDoesNotCount(script: String, expected: Bool) throws {
        #expect(try testsApplication(script) == expected)
        #expect(!HealthHook.testsApplication(at: "/bin/true"))
    }
}
