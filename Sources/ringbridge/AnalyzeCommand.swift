import Analysis
import ArgumentParser
import Captures
import Dissection
import Glibc
import Reporting
import TotemSecurity

/// `ringbridge analyze`: what happened to a cluster, from its packets alone.
struct AnalyzeCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "analyze",
        abstract: "Say what happened to a cluster, from capture files.",
        discussion: """
            Follows members, token, messages and links through the packets, and tells what went wrong, the worst first, with the frames that \
            show it and what to do. Several files are several places that recorded the same cluster: their clocks are aligned, and what got \
            lost between them is told. `ringbridge decode` shows the frames. See docs/analysis.md.
            """
    )

    @OptionGroup(title: "Input")
    var input: PacketInput

    @OptionGroup(title: "Keys")
    var keys: KeyOptions

    @Flag(name: .customLong("json"), help: "Write the report as one JSON object, for programs.")
    var isJSON = false

    @Option(
        name: .customLong("html"),
        help: ArgumentHelp("Write the report with pictures to this file too, as one page.", valueName: "file"),
        completion: .file()
    )
    var page: String?

    func validate() throws {
        try input.requireInput()
        if let page { try PageFile.check(page) }
    }

    func run() throws {
        let keys = try keys.load()
        let offsets = input.paths.count > 1 ? ClockAlignment.offsets(of: input.paths) : []
        var opened = try input.open(offsets: offsets.map { $0 ?? 0 })
        defer { opened.finish() }
        var dissector = PacketDissector(source: opened.source, keys: keys)
        dissector.interest = CaptureAnalysis.interest
        let dissection = Dissection()
        var analysis = CaptureAnalysis(inputs: opened.source.inputs, clockOffsets: offsets, keepsPackets: page != nil)
        var failure: (any Error)?
        do {
            while let packet = try opened.source.next() {
                dissector.dissect(packet, into: dissection)
                analysis.take(dissection, ICMPMessage(dissection.content, in: packet))
                opened.showProgress(frame: packet.frame)
            }
        } catch {
            // What came before the damage is worth a report.
            failure = error
        }
        if let page {
            var text = TextBuffer()
            analysis.appendPage(to: &text)
            try PageFile.write(String(decoding: text.bytes, as: UTF8.self), to: page)
        }
        do { try write(analysis.report()) } catch is StandardOutput.Closed { return }
        if let failure {
            opened.tellOtherFailures()
            throw failure
        }
    }

    private func write(_ report: AnalysisReport) throws {
        var output = StandardOutput()
        if isJSON {
            output.text.append(try JSON.indented(report))
        } else {
            report.append(to: &output.text)
        }
        try output.flush()
    }
}
