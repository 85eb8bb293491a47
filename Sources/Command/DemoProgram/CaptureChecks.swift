import Captures
import FoundationEssentials
import LinuxRuntime

/// What the decoder finds in the packets of the bridged cluster.
extension Demonstration {
    func checkCapture() throws {
        console.begin("check the bridge's translation, from the capture alone")
        try mergeCaptures()
        try checkCrossing()
    }

    private func mergeCaptures() throws {
        let names =
            (1...3).map { DemoFiles.name("pcap", of: $0, .legacy) }
            + (3...6).map { DemoFiles.name("pcap", of: $0, .totem) } + [
                "bridge.pcap"
            ]
        try CaptureFile.merge(names.map { files.path($0) }, into: files.path("demo.pcap"))
        let decoder = try ChildProcess(
            executable,
            ["decode", "-T", "ndjson", files.path("demo.pcap")],
            output: .file(files.path("demo.ndjson"))
        )
        try wait("the capture is decoded") { decoder.exitStatus() != nil }
        try check(decoder.exitStatus() == 0 ? nil : "decode exited with status \(decoder.exitStatus() ?? -1)")
        let text = try String(contentsOfFile: files.path("demo.ndjson"), encoding: .utf8)
        let packets = text.utf8.count { $0 == UInt8(ascii: "\n") }
        let bad = text.split(separator: "\n").count {
            !$0.contains("\"problems\":[]") || $0.contains("\"dialect\":null")
        }
        try check(bad == 0 && packets > 0 ? nil : "\(bad) of \(packets) packets of the capture could not be decoded")
        console.result("\(packets) packets recorded, all of them decoded without a problem")
    }

    private func checkCrossing() throws {
        let arguments = ["decode", "-z", "crossing", files.path("demo.pcap")]
        console.result("$ ringbridge \(arguments.joined(separator: " "))")
        let decoder = try ChildProcess(executable, arguments, output: .file(files.path("crossing.txt")))
        try wait("the capture is checked") { decoder.exitStatus() != nil }
        // The summary follows the list of changes and an empty line, and ends with the verdict.
        let text = try String(contentsOfFile: files.path("crossing.txt"), encoding: .utf8)
        let summary = text.split(separator: "\n\n").last?.split(separator: "\n") ?? []
        console.quote(summary.dropLast().joined(separator: "\n"), .detail)
        console.quote(String(summary.last ?? ""))
        try check(decoder.exitStatus() == 0 ? nil : "the crossing check has not passed; see crossing.txt")
    }
}
