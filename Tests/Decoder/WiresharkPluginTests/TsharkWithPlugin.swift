import Foundation
import Glibc
import TestSupport
import WiresharkPlugin

/// tshark with the plugin loaded.
enum TsharkWithPlugin {
    static let path = "/usr/bin/tshark"
    static var isInstalled: Bool { access(path, X_OK) == 0 }

    /// The plugin.
    static let text = WiresharkPlugin.lua()

    /// The fields of the cluster protocols in each packet of a capture, and tshark's error messages.
    static func packets(of capture: String) throws -> (packets: [[ShownField]], complaints: [String]) {
        let folder = try TemporaryFolder()
        let plugin = try folder.write("ringbridge.lua", text)
        let errors = "\(folder.path)/errors"
        // A separate HOME keeps this user's other plugins from loading.
        let command = "HOME=\(folder.path) \(path) -n -X lua_script:\(plugin) -r \(capture) -T pdml 2>\(errors)"
        let packets = try read(command)
        let complaints = try String(contentsOfFile: errors, encoding: .utf8).split(separator: "\n").map(String.init)
        return (packets, complaints.filter { !$0.hasPrefix("Running as user") })
    }

    /// The packets in the PDML that `command` writes.
    static func read(_ command: String) throws -> [[ShownField]] {
        guard let output = popen(command, "r") else { throw POSIXError(.EPIPE) }
        defer { pclose(output) }
        var parser = PDMLParser()
        var line: UnsafeMutablePointer<CChar>?
        var room = 0
        defer { free(line) }
        while getline(&line, &room, output) > 0 {
            if let line { parser.read(line: line) }
        }
        return parser.packets
    }
}
