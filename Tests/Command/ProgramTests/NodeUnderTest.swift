import Foundation
import LaboratorySupport
import TestSupport
import Testing

@testable import NodeProgram

/// `ringbridge node` processes for tests.
final class NodeUnderTest {
    let client: NodeClient
    let name: String
    /// Its files are there as long as it is.
    private let folder: TemporaryFolder

    /// Starts it with further `options` and variables of its environment (`NAME=value`), in the network of `host` if
    /// one is given.
    init(
        _ name: String,
        configuration: String,
        options: [String] = [],
        environment: [String] = [],
        in folder: TemporaryFolder,
        on host: Testbed.Host? = nil
    ) throws {
        self.name = name
        self.folder = folder
        let path = try folder.write("\(name).yaml", configuration)
        let command =
            environment + (host?.enterNetwork ?? []) + [BuiltProgram.path, "node", "--config", path]
            + ["--without-checkpoints"] + options
        client = try NodeClient(executable: "/usr/bin/env", arguments: command, log: "\(folder.path)/\(name).log")
    }

    var messages: [String] { client.lines.filter { $0.hasPrefix("message ") } }

    /// Waits until `condition` holds for what the node has said; the bound only serves to fail instead of hanging.
    func wait(_ what: String, until condition: ([String]) -> Bool) throws {
        let end = Date().addingTimeInterval(testTimeout)
        while Date() < end {
            client.poll()
            if condition(client.lines) { return }
            usleep(5000)
        }
        throw Timeout(
            description: "\(name) never said: \(what). It said: \(client.lines.suffix(30).joined(separator: " | "))"
        )
    }

    struct Timeout: Error, CustomStringConvertible {
        var description: String
    }
}
