import CmanTools
import EngineKit
import Testing

@testable import UpgradeWorkstation

/// The storage's commands in this host's shell, where functions stand in for the tools.
@Suite struct StorageToolTests {
    @Test(arguments: [
        ("echo '  san'", true), ("echo '  Skipping clustered volume group san' >&2; return 5", true),
        ("return 5", false), ("return 127", false), ("echo '  san dlm'", false), (":", false),
    ])
    func aGroupLeavesLvmlockdOnlyIfLVMSaysSo(vgs: String, succeeds: Bool) throws {
        let command = ShellChange.storage(.setShared(false, groups: ["san"])).commands(content: [])[0]
        let answer = try NodeShell.local.ask([command.with("vgs() { \(vgs); }; vgchange() { :; }")])[0]
        #expect((answer.status == 0) == succeeds)
    }

    @Test(arguments: 1...50 as ClosedRange<UInt64>) func aReportIsWholeOrUnknown(seed: UInt64) throws {
        var random = RandomSource(seed: seed)
        let states = (0...random.next() % 8).map { _ in random.next().isMultiple(of: 2) }
        let text = states.enumerated().map { "device \($1 ? "busy" : "free") /dev/sd\($0) \(seed)\n" }.joined() + "end"
        #expect(DeviceReport(text)?.fileSystems.map(\.isBusy) == states)
        let position = Int(random.next() % UInt64(text.count))
        #expect(DeviceReport(String(text.prefix(position))) == nil)
        #expect(DeviceReport("\(text.prefix(position))\nwarning\n\(text.dropFirst(position))") == nil)
    }

    @Test(arguments: 1...50 as ClosedRange<UInt64>) func serversHaveAFormatOnlyIfTheyAgree(seed: UInt64) {
        var random = RandomSource(seed: seed)
        let minors = (0..<random.next() % 4).map { _ in random.next() % 2 }
        let text = minors.map { "mysqld  Ver 10.\($0).\(random.next() % 99)-MariaDB for Linux\n" }.joined()
        #expect(MySQLServers.format(in: text + "end") == (Set(minors).count == 1 ? "MariaDB 10.\(minors[0])" : nil))
        #expect(MySQLServers.format(in: text) == nil && MySQLServers.format(in: text + "unknown\nend") == nil)
    }
}
