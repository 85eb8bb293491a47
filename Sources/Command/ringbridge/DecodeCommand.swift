import ArgumentParser
import Captures
import Crossing
import Dissection
import PreflightKit
import Reporting
import RequirementChecks
import TotemSecurity

/// `ringbridge decode`: packets to text, fields or JSON.
struct DecodeCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "decode",
        abstract: "Decode Totem, knet and cman packets from capture files or a live interface.",
        discussion: """
            Reads pcap and pcapng files, plain or compressed, or captures live, and decodes every packet. It prints \
            one line per packet; -V adds all fields, -x a hex dump, and -T and -e select machine-readable output. -Y \
            filters, -z prints statistics. Options follow tshark's. `ringbridge fields` lists the names for -e and -Y. \
            See \(Documentation.path("docs/analysis/decoding.md")).

            Examples:
              ringbridge decode -V -c 12 cluster.pcap
              ringbridge decode -i eth0 --key /etc/corosync/authkey
              ringbridge decode cluster.pcap -Y cpg.procjoin
              ringbridge decode cluster.pcap -q -z ring -z members
              ringbridge decode cluster.pcap -q -z requirements
              ringbridge decode bridge.pcap -z crossing --config /etc/ringbridge/alpha.yaml
              ringbridge decode bridge.pcap --key authkey --decrypt -w plain.pcapng
            """
    )

    @Flag(name: .customShort("D"), help: "List the interfaces that -i can capture on.")
    var listsInterfaces = false

    @OptionGroup(title: "Input")
    var input: PacketInput

    @Option(name: .customShort("c"), help: ArgumentHelp("Stop after reading this many packets.", valueName: "count"))
    var limit: Int?

    @Option(
        name: .customShort("Y"),
        help: ArgumentHelp("Show and count only packets that match the display filter.", valueName: "filter")
    )
    var displayFilter: String?

    @OptionGroup(title: "Keys")
    var keys: KeyOptions

    @Option(
        name: .customLong("config"),
        help: ArgumentHelp(
            "The bridge's bridge.yaml, for its ring's key and its ports' groups; or a file with only its `ports`.",
            valueName: "file"
        ),
        completion: .file()
    )
    var configuration: String?

    @OptionGroup(title: "Output")
    var output: DecodeOutput

    func validate() throws {
        if !listsInterfaces { try input.requireInput() }
        if let limit, limit < 1 { throw ValidationError("-c needs a number above 0") }
    }

    func run() throws {
        if listsInterfaces { return try listInterfaces() }
        for path in self.input.files { try MisplacedFile.refuseAsCapture(at: path) }
        if let file = output.file, file != "-" {
            let captures = self.input.paths.map { $0 == "-" ? "/dev/stdin" : $0 }
            try NewFile.refuse(file, ifItIsOneOf: captures + self.keys.files + [configuration].compactMap(\.self))
            try PacketFile.check(file)
        }
        let bridge = try configuration.map { try CapturedBridge(contentsOf: $0) }
        let keys = try keys.load() + (bridge?.keys ?? [])
        let isAligned = output.format == .sequence || output.statistics.contains(where: \.needsAlignedClocks)
        let opened = try isAligned ? input.openAligned() : (input: input.open(), offsets: [])
        var input = opened.input
        let offsets = opened.offsets
        defer { input.finish() }
        let crossing = output.crossingOptions.map {
            CrossingOutput(
                options: $0,
                bridge: bridge?.description ?? BridgeDescription(),
                clockOffsets: offsets
            )
        }
        var run = try DecodeRun(
            output: output,
            displayFilter: displayFilter,
            source: input.source,
            clockOffsets: offsets,
            keys: keys,
            crossing: crossing
        )
        do {
            try run.begin()
            try decode(&input, &run)
            try run.end()
        } catch is StandardOutput.Closed {
            // The reader has closed the pipe, as `head` does. A check that was cut short has not passed.
            try run.file?.flush()
            if let crossing { throw ExitCode(crossing.verdict == .bad ? 1 : 2) }
            if output.requirementsForm != nil { throw ExitCode(run.requirementsVerdict == .bad ? 1 : 2) }
            return
        } catch {
            // Print the packets that were decoded before reporting the error.
            try? run.file?.flush()
            try run.end(isWhole: false)
            run.file?.warnOfEncryptedPackets()
            input.reportOtherFailures()
            throw error
        }
        try run.file?.flush()
        try run.file?.finish()
        if crossing?.verdict == .bad || run.requirementsVerdict == .bad { throw ExitCode(1) }
        if crossing?.verdict == .notChecked || run.requirementsVerdict == .notChecked { throw ExitCode(2) }
    }

    private func listInterfaces() throws {
        for (index, interface) in try LiveCapture.interfaces().enumerated() {
            print(
                "\(index + 1). \(interface.name)" + (interface.description.isEmpty ? "" : " (\(interface.description))")
            )
        }
    }

    private func decode(_ input: inout OpenedInput, _ run: inout DecodeRun) throws {
        // Reading an option goes through its wrapper, which is too slow for every packet.
        let limit = limit
        let source = input.source
        /// Returns false once the limit of -c is reached.
        func handle(_ packet: CapturedPacket) throws -> Bool {
            try run.process(packet)
            input.showProgress(frame: packet.frame)
            return packet.frame != limit
        }
        while true {
            switch try source.receive() {
            case .packet(let packet): guard try handle(packet), try source.receiveHeld(handle) else { return }
            // Do not hold back buffered output while the input is idle.
            case .idle: try run.flush()
            case .end: return
            }
        }
    }
}

/// One run of the decoder: packets in, text out.
private struct DecodeRun {
    private let dissection = Dissection()
    private var dissector: PacketDissector
    private var filter: DisplayFilter?
    private var renderer: (any PacketRenderer)?
    private var statistics: [any PacketStatistics]
    private let crossing: CrossingOutput?
    private let requirements: (judge: RequirementJudge, form: StatisticsChoice.RequirementsForm)?
    /// Nil until the end, and without `-z requirements`.
    private(set) var requirementsVerdict: RequirementFinding.Verdict?
    /// The file of -w, for the packets that match the filter.
    let file: PacketFile?
    private var output = StandardOutput()
    private var decodability = Decodability()
    /// The packets that the filter has rejected although no key decrypts them.
    private var hiddenEncrypted = 0

    init(
        output: DecodeOutput,
        displayFilter: String?,
        source: any PacketSource,
        clockOffsets: [Int64?],
        keys: [SecurityKey],
        crossing: CrossingOutput?
    ) throws {
        // Building the catalogue takes longer than decoding a small file, so do it only if a name is looked up.
        lazy var catalogue = FieldCatalogue()
        filter = try displayFilter.map { try DisplayFilter($0, catalogue: catalogue) }
        renderer = try output.makeRenderer(catalogue, captureFile: source.inputs.joined(separator: ", "))
        statistics = output.statistics.compactMap {
            $0.makeStatistics(inputs: source.inputs, clockOffsets: clockOffsets)
        }
        self.crossing = crossing
        requirements = output.requirementsForm.map { (RequirementJudge(), $0) }
        file = output.file.map { PacketFile(path: $0, source: source, decrypts: output.decrypt) }
        dissector = PacketDissector(source: source, keys: keys)
        dissector.interest = statistics.reduce(renderer?.interest ?? []) { $0.union($1.interest) }
        if crossing != nil { dissector.interest.formUnion(CrossingCheck.interest) }
        if requirements != nil { dissector.interest.formUnion(RequirementJudge.interest) }
        if output.decrypt { dissector.interest.formUnion(DecryptedFrames.interest) }
        dissector.keepsFrames = renderer?.needsFrames == true
        let references = (renderer?.references ?? []) + (filter?.references ?? [])
        if !references.isEmpty { dissector.selection = FieldSelection(references) }
    }

    mutating func begin() throws {
        renderer?.begin(to: &output.text)
    }

    @inline(__always)
    mutating func process(_ packet: CapturedPacket) throws {
        let dissection = dissection
        dissector.dissect(packet, into: dissection)
        decodability.count(dissection)
        // A packet that the filter hides has been sent all the same.
        requirements?.judge.record(dissection)
        if filter?.admits(dissection) == false {
            if dissection.message.isEqual(to: "encrypted"), dissection.envelope == nil { hiddenEncrypted += 1 }
            return
        }
        try file?.write(packet, dissection)
        renderer?.append(dissection, to: &output.text)
        for index in statistics.indices { statistics[index].count(dissection) }
        crossing?.process(dissection, to: &output.text)
        if output.isFull { try output.flush() }
    }

    mutating func flush() throws {
        try file?.flush()
        renderer?.pause(to: &output.text)
        try output.flush()
    }

    mutating func end(isWhole: Bool = true) throws {
        renderer?.end(to: &output.text)
        try crossing?.end(to: &output.text)
        for (index, table) in statistics.enumerated() {
            if index > 0 || renderer != nil || crossing != nil { output.text.append("\n") }
            table.append(to: &output.text)
        }
        if let (judge, form) = requirements {
            let report = judge.finish(isWhole: isWhole)
            requirementsVerdict = report.verdict
            if !statistics.isEmpty || renderer != nil || crossing != nil { output.text.append("\n") }
            output.text.append(form == .json ? try report.jsonLines() : report.text)
        }
        try output.flush()
        if hiddenEncrypted > 0 {
            StandardError.report(
                "ringbridge: warning: the filter could not look into \(hiddenEncrypted) encrypted packets; "
                    + "pass the cluster's key with --key"
            )
        }
        if let warning = decodability.warning {
            StandardError.report("ringbridge: warning: \(warning); \(Decodability.advice)")
        }
    }
}
