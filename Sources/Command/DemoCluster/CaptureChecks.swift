import Captures
import FoundationEssentials

/// What the decoder finds in the packets of the bridged cluster.
extension Demonstration {
    func checkCapture() throws {
        console.begin("check the bridge's translation, from the capture alone")
        try mergeCaptures()
        try checkCrossing(in: files.path("demo.pcap"), key: nil, output: "crossing.txt", counts: .detail)
    }

    /// The emulated nodes share their code with the bridge, and real kernels do not.
    package func checkKernelCapture(_ capture: String, key: String) throws {
        console.begin("check a recorded upgrade from live cman kernels to real corosync 3 in the same way")
        try checkCrossing(in: capture, key: key, output: "crossing-kernels.txt", counts: .summary)
    }

    private func mergeCaptures() throws {
        let names =
            (1...3).map { DemoFiles.name("pcap", of: $0, .legacy) }
            + (3...6).map { DemoFiles.name("pcap", of: $0, .totem) } + [
                "bridge.pcap"
            ]
        try CaptureFile.merge(names.map { files.path($0) }, into: files.path("demo.pcap"))
        let status = try complete(.decoder(capture: files.path("demo.pcap")), output: "demo.ndjson")
        try check(status == 0 ? nil : "decode exited with status \(status)")
        let text = try String(contentsOfFile: files.path("demo.ndjson"), encoding: .utf8)
        let packets = text.utf8.count { $0 == UInt8(ascii: "\n") }
        let bad = text.split(separator: "\n").count {
            !$0.contains("\"problems\":[]") || $0.contains("\"dialect\":null")
        }
        try check(bad == 0 && packets > 0 ? nil : "\(bad) of \(packets) packets of the capture could not be decoded")
        console.result("\(packets) packets recorded, all of them decoded without a problem")
    }

    private func checkCrossing(in capture: String, key: String?, output: String, counts: DemoConsole.Level) throws {
        let role = DemoRole.crossingCheck(capture: capture, key: key)
        console.result("$ ringbridge \(role.arguments.joined(separator: " "))")
        let status = try complete(role, output: output)
        // The summary follows the list of changes and an empty line, and ends with the verdict.
        let text = try String(contentsOfFile: files.path(output), encoding: .utf8)
        let summary = text.split(separator: "\n\n").last?.split(separator: "\n") ?? []
        console.quote(summary.dropLast().joined(separator: "\n"), counts)
        console.quote(String(summary.last ?? ""))
        try check(status == 0 ? nil : "the crossing check has not passed; see \(output)")
    }
}
