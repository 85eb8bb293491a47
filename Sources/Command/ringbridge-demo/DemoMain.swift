import BridgeConfiguration
import BridgeProgram
import Configuration
import DemoCluster
import Glibc
import NodeProgram

/// The program of `make demo`: the bridge's part of `ringbridge demo`, with only the modules that it needs.
@main enum DemoMain {
    private static let usage = "usage: ringbridge-demo CAPTURE KEY [--verbose]; `make demo` passes a shipped capture"
    private static let unusableInput: Int32 = 2

    static func main() {
        // If SIGCHLD were inherited as ignored, no child's exit status could be read.
        signal(SIGCHLD, SIG_DFL)
        let arguments = Array(CommandLine.arguments.dropFirst())
        do {
            exit(try DemoRole(arguments: arguments).map(play) ?? demonstrate(arguments))
        } catch {
            fail("\(error)")
        }
    }

    private static func demonstrate(_ arguments: [String]) throws -> Int32 {
        let paths = arguments.filter { $0 != "--verbose" }
        guard paths.count == 2 else { fail(usage) }
        let demonstration = try Demonstration(path: nil, isVerbose: paths != arguments)
        return demonstration.run { try demonstration.checkKernelCapture(paths[0], key: paths[1]) } ? 0 : 1
    }

    private static func play(_ role: DemoRole) throws -> Int32 {
        switch role {
        case .node(let file):
            let configuration = try NodeConfiguration(contentsOf: file, name: nil, dialect: nil)
            return try NodeProcess.run(configuration, options: NodeProcess.Options())
        case .bridge(let file):
            var options = BridgeProcess.Options()
            options.stopsWithInput = true
            return try BridgeProcess.run(BridgeSettings(contentsOf: file), options: options)
        case .decoder(let capture):
            try Decoding.printNDJSON(of: capture)
            return 0
        case .crossingCheck(let capture, let key):
            return try Decoding.checkCrossing(in: capture, key: key) ? 0 : 1
        }
    }

    private static func fail(_ message: String) -> Never {
        let line = "ringbridge-demo: \(message)\n"
        _ = write(STDERR_FILENO, line, line.utf8.count)
        exit(unusableInput)
    }
}
