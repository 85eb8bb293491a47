import BridgeConfiguration
import Configuration
import Foundation
import RelayConfiguration
import TestSupport
import Testing

/// Configuration files of earlier versions say what they said.
@Suite(.slow) struct ConfigurationCompatibilityTests {
    /// The released values are listed by the names that internal properties had then.
    private static let renamedProperties = ["stateFolder": "stateDirectory", "nodeBeside": "localNodeName"]

    /// Beside each file stands what it was read as, value by value (`*.values`). Whoever renames a property renames it
    /// there too.
    @Test(arguments: Release.having("configuration")) func filesAreReadToTheSameValues(_ release: Release) throws {
        let temporary = try TemporaryFolder()
        let folder = "\(temporary.path)/configuration"
        try release.copy("configuration", to: folder)
        let names = try FileManager.default.contentsOfDirectory(atPath: folder)
        // The daemons' own files name a key from where the program runs, which is not here.
        for name in names where name.hasSuffix(".conf") {
            let text = try String(contentsOfFile: "\(folder)/\(name)", encoding: .utf8)
                .replacing("keyfile: ", with: "keyfile: \(folder)/").replacing(
                    "keyfile=\"",
                    with: "keyfile=\"\(folder)/"
                )
            try text.write(toFile: "\(folder)/\(name)", atomically: false, encoding: .utf8)
        }
        let read = names.filter { $0.hasSuffix(".values") }.map { String($0.dropLast(".values".count)) }
        try #require(!read.isEmpty)
        for name in read {
            let values = try values(of: "\(folder)/\(name)").map { $0.replacing("\(folder)/", with: "") }
            let released = try release.lines(of: "configuration/\(name).values")
            if released.isEmpty {
                // Neither wording nor the parser's tree is pinned.
                let pinned = values.filter { !$0.contains("warnings") && !$0.contains("corosyncConf.") }
                let text = pinned.joined(separator: "\n") + "\n"
                let path = "\(Release.stored.path)/\(release)/configuration/\(name).values"
                try text.write(toFile: path, atomically: true, encoding: .utf8)
                Issue.record("\(path) was empty, and now has the values of this build")
            }
            for line in released {
                let current = Self.renamedProperties.reduce(line) {
                    $0.replacing("\($1.key) = ", with: "\($1.value) = ")
                }
                #expect(values.contains(current), "\(name), which said: \(line)")
            }
        }
    }

    private func values(of path: String) throws -> [String] {
        if path.hasSuffix("-new.conf") {
            return reflectedValues(
                of: try RelaySettings(old: path.replacing("-new.conf", with: "-old.conf"), new: path)
            )
        }
        if try String(contentsOfFile: path, encoding: .utf8).contains("protocol: ") {
            return reflectedValues(of: try NodeConfiguration(contentsOf: path, name: nil))
        }
        if path.hasSuffix(".conf") {
            return reflectedValues(of: try NodeConfiguration(contentsOf: path, name: "node2"))
        }
        return reflectedValues(of: try BridgeSettings(contentsOf: path))
    }
}
