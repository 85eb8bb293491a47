import Glibc
import Laboratory

let usage = """
    Usage: ringbridge-lab DIRECTORY

    Runs hosts in Linux namespaces, as requested on standard input. Needs root. At the end of the input, or when this program is
    killed, all hosts and namespaces end. DIRECTORY holds the disks of the hosts and is not removed.

    \(LineProtocol.help)
    """

/// Writes a line without buffering, because the client waits for it.
func writeLine(_ line: String, to descriptor: Int32) {
    var rest = Array((line + "\n").utf8)[...]
    while !rest.isEmpty {
        let count = rest.withUnsafeBytes { write(descriptor, $0.baseAddress, $0.count) }
        guard count >= 0 || errno == EINTR else { exit(1) }
        rest = rest.dropFirst(max(count, 0))
    }
}

/// Returns when the input has ended and all hosts are gone.
func serve(directory: String) {
    var laboratory = LineProtocol(directory: directory)
    while let line = readLine() { writeLine(laboratory.reply(to: line), to: STDOUT_FILENO) }
}

switch Array(CommandLine.arguments.dropFirst()) {
case ["--help"], ["-h"]:
    writeLine(usage, to: STDOUT_FILENO)
case let arguments where arguments.count == 1 && !arguments[0].isEmpty && !arguments[0].hasPrefix("-"):
    serve(directory: arguments[0])
default:
    writeLine(usage, to: STDERR_FILENO)
    exit(64)
}
