import ArgumentParser
import Captures
import Dissection
import Glibc
import Reporting
import WiresharkPlugin

/// `ringbridge wireshark-plugin`: the dissector for Wireshark and tshark.
struct WiresharkPluginCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "wireshark-plugin",
        abstract: "Write a dissector for Wireshark and tshark, in Lua.",
        discussion: """
            Put the file into one of Wireshark's plugin directories; `tshark -G folders` lists them. See \
            \(Documentation.path("docs/analysis/wireshark.md")).
            """
    )

    @Option(
        name: .short,
        help: ArgumentHelp("Write here instead of to standard output.", valueName: "file"),
        completion: .file()
    )
    var output: String?

    func run() throws {
        var text = StandardOutput()
        text.text.append(WiresharkPlugin.lua())
        guard let output, output != "-" else {
            do { try text.flush() } catch is StandardOutput.Closed {}
            return
        }
        try text.text.bytes.withUnsafeBytes { bytes in
            // Write to a temporary name, because Wireshark would load a partial plugin.
            let partial = "\(output).\(getpid()).part"
            guard let file = fopen(partial, "w") else {
                throw CaptureError(path: output, reason: String(cString: strerror(errno)))
            }
            let isWritten = fwrite(bytes.baseAddress, 1, bytes.count, file) == bytes.count
            let isClosed = fclose(file) == 0
            guard isWritten, isClosed, rename(partial, output) == 0 else {
                let reason = String(cString: strerror(errno))
                unlink(partial)
                throw CaptureError(path: output, reason: reason)
            }
        }
    }
}
