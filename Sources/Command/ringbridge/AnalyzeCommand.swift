import ArgumentParser
import Captures
import ClusterLogs
import ClusterServices
import Configuration
import Crossing
import Dissection
import EngineKit
import Glibc
import LinuxRuntime
import OutageAnalysis
import OutageViews
import Reporting
import TotemNode
import TotemSecurity
import TotemWire
import WireFormat

/// `ringbridge analyze`: diagnoses an outage from packets and logs.
struct AnalyzeCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "analyze",
        abstract: "Diagnose a cluster outage from captures, logs or sosreports.",
        discussion: """
            Reads packet captures, logs, or archives such as sosreport, supportconfig and crm_report, in any \
            combination. Reports each incident, worst first, with its cause, the evidence, the fenced nodes and the \
            services that were down. If the evidence is inconclusive, it lists the possible causes and what to capture \
            next. Several captures are treated as one cluster, recorded on different hosts. See \
            \(Documentation.path("docs/analysis/outages.md")).

            Examples:
              ringbridge analyze sosreport-node1.tar.xz sosreport-node2.tar.xz
              ringbridge analyze node1.pcap --log node2/messages --html outage.html
              journalctl -o json --since yesterday | ringbridge analyze -
            """
    )

    @OptionGroup(title: "Input")
    var input: PacketInput

    @OptionGroup(title: "Keys")
    var keys: KeyOptions

    @OptionGroup(title: "Logs")
    var logs: LogOptions

    @Option(
        name: .customLong("config"),
        help: ArgumentHelp(
            "The cluster's corosync.conf, for names, links, votes and the expected members; or a bridge.yaml.",
            valueName: "file"
        ),
        completion: .file()
    )
    var configuration: String?

    @Option(
        name: .customLong("recorded-on"),
        help: ArgumentHelp(
            "The id, name or address of the capturing node, once for each capture. Usually detected from the packets.",
            valueName: "node"
        )
    )
    var recordedOn: [String] = []

    @OptionGroup(title: "Log timeline")
    var timeline: TimelineOptions

    @Flag(name: .customLong("explain"), help: "Print the reasons for the place and the cause of each finding.")
    var explains = false

    @Flag(name: .customLong("outcome-only"), help: "Name no causes: report what stayed down, and the errors around it.")
    var isOutcomeOnly = false

    @Flag(name: .customLong("local-time"), help: "Show times in the local time zone instead of UTC.")
    var usesLocalTime = false

    @Flag(
        name: .customLong("mask-addresses"),
        help: "Replace IP addresses, and leave out quoted lines and the content of messages, for a public ticket."
    )
    var masksAddresses = false

    @Flag(name: .customLong("json"), help: "Print the report as one JSON object.")
    var isJSON = false

    @Option(
        name: .customLong("html"),
        help: ArgumentHelp("Also write the report, with charts, to this private HTML file.", valueName: "file"),
        completion: .file()
    )
    var page: String?

    func validate() throws {
        if logs.isEmpty { try input.requireInput() }
        if let page { try PageFile.check(page) }
    }

    func run() throws {
        // The input is untrusted. A live capture drops its own capabilities once it is open.
        let needed: Privileges = input.interfaces.isEmpty ? .files : [.files, .frames, .network]
        if let warning = needed.keep() { StandardError.report("ringbridge: \(warning)") }
        if self.input.files.count == 1, logs.isEmpty { try MisplacedFile.refuseClusterConf(at: self.input.files[0]) }
        let isOfBridge = [".yaml", ".yml"].contains { self.configuration?.hasSuffix($0) == true }
        let bridge = try self.configuration.flatMap { isOfBridge ? try CapturedBridge(contentsOf: $0) : nil }
        let configuration = isOfBridge ? nil : self.configuration
        let keys = try keys.load() + (bridge?.keys ?? [])
        var input = input
        let logPaths = input.files.filter(LogInput.holdsLogs)
        input.files.removeAll(where: logPaths.contains)
        var log =
            logs.isEmpty && logPaths.isEmpty
            ? ClusterLog() : try logs.read(also: logPaths, configuration: configuration)
        let cluster =
            try configuration.map { try Self.cluster(in: try ConfigurationFile.text(of: $0), file: $0) }
            ?? bridge?.corosyncConf.map(Self.cluster(of:)) ?? Self.commonCluster(in: log)
        // Packets cannot be merged with logs that have no times, or with a live capture.
        if log.isUndated || !input.interfaces.isEmpty {
            log.skipped += log.captures.map { "\($0.name) was not read with these logs; analyse it alone" }
            log.captures = []
        }
        let named = Set(input.paths.map(Self.canonical))
        let found = log.captures.filter { !named.contains(Self.canonical($0.path)) }
        let names = input.paths + found.map(\.name)
        input.files += found.map(\.path)

        let hasOnlyLogs = input.paths.isEmpty && input.interfaces.isEmpty
        if log.isUndated, !hasOnlyLogs {
            throw ValidationError("the logs have no times, so they cannot be merged with a capture; analyse them alone")
        }
        // A single file that is no capture is an error, and not a report.
        if input.paths.count == 1,
            ClockAlignment.canBeReadTwice(input.paths[0]) || access(input.paths[0], R_OK) != 0 && input.paths[0] != "-"
        {
            _ = try PacketReader(path: input.paths[0])
        }
        var files = CaptureFiles(input.paths, period: try logs.period())
        var hosts: [HostPackets] = []
        func openFiles() -> OpenedInput {
            let captures = files.open()
            hosts = captures.hosts
            return input.opened(captures.source)
        }
        var opened = hasOnlyLogs ? nil : input.interfaces.isEmpty ? openFiles() : try input.open()
        defer { opened?.finish() }
        let groups =
            input.interfaces.isEmpty
            ? files.groups.map { $0.map { names[$0] } } : opened?.source.inputs.map { [$0] } ?? []
        func blankAnalysis() throws -> CaptureAnalysis {
            var analysis = CaptureAnalysis(
                inputs: groups.map { $0[0] },
                clockOffsets: files.offsets,
                keepsPackets: page != nil
            )
            analysis.files = groups
            analysis.cluster = cluster
            if let bridge { analysis.describeBridge(bridge.description) }
            // The option is given for each file, and the files of one host are one capture.
            let isForFiles = input.interfaces.isEmpty && recordedOn.count == names.count
            analysis.recordedOn = isForFiles ? files.groups.map { recordedOn[$0[0]] } : recordedOn
            analysis.usesLocalTime = usesLocalTime
            analysis.hidesContent = masksAddresses
            analysis.explains = explains
            analysis.namesCauses = !isOutcomeOnly
            analysis.timelineFilter = try timeline.filter()
            return analysis
        }
        var analysis = try blankAnalysis()
        // If a capture is damaged, still report the packets before the damage.
        let failure = opened.flatMap { first in
            Self.dissect(first.source, keys: keys, cluster: cluster) { dissection, packet in
                analysis.process(dissection, frame: packet)
                opened?.showProgress(frame: packet.frame)
            }
        }
        let canReadAgain = input.interfaces.isEmpty && input.paths.allSatisfy(ClockAlignment.canBeReadTwice)
        func readAgain(into blank: CaptureAnalysis) {
            analysis = blank
            _ = Self.dissect(openFiles().source, keys: keys, cluster: cluster, only: blank.uses) {
                analysis.process($0, frame: $1)
            }
        }
        if canReadAgain, files.undoSteps(foundBy: analysis) { readAgain(into: try blankAnalysis()) }
        if canReadAgain, case var second = try blankAnalysis(), second.setAsideFilteredInputs(of: analysis) {
            readAgain(into: second)
        }
        analysis.clockSteps = hosts.map(\.steps)
        analysis.seams = hosts.map(\.seams)
        // A pipe that holds no capture at all gives no report.
        if let failure, groups.count == 1, analysis.recording.packets == 0, log.hosts.isEmpty, !canReadAgain {
            throw failure
        }
        if failure == nil, analysis.recording.packets == 0, log.hosts.isEmpty, try logs.period() != .min...(.max) {
            throw ValidationError("the input has nothing between --log-since and --log-until, which are in UTC")
        }
        var damage = failure as? CaptureError
        if let copy = found.first(where: { $0.path == damage?.path }) { damage?.path = copy.name }
        if let damage { log.skipped.append("a capture was read only in part: \(damage)") }
        analysis.log = log
        analysis.alignLog()
        for (host, text) in log.configurations {
            analysis.configured[host] = (try? Self.cluster(in: text, file: "corosync.conf"))?.settings
        }
        if let unknown = analysis.unknownRecorders.first {
            throw ValidationError(
                """
                --recorded-on \(unknown.visible): no such node in the input, or no capture left for it; \
                give its id or address
                """
            )
        }
        try timeline.check(against: analysis)
        do { try write(analysis) } catch is StandardOutput.Closed { return }
        if let failure {
            opened?.reportOtherFailures()
            if let damage { throw damage }
            throw failure
        }
    }

    private static func canonical(_ path: String) -> String {
        guard let resolved = realpath(path, nil) else { return path }
        defer { free(resolved) }
        return String(cString: resolved)
    }

    /// Returns the error that stopped the reading, if any.
    private static func dissect(
        _ source: any PacketSource,
        keys: [SecurityKey],
        cluster: ClusterDescription?,
        only isUsed: (_ input: Int) -> Bool = { _ in true },
        _ handle: (Dissection, CapturedPacket) -> Void
    ) -> (
        any Error
    )? {
        var dissector = PacketDissector(source: source, keys: keys)
        dissector.interest = CaptureAnalysis.interest
        dissector.expectCluster(on: cluster?.ports ?? [])
        let dissection = Dissection()
        do {
            while let packet = try source.next() {
                guard isUsed(packet.input) else { continue }
                dissector.dissect(packet, into: dissection)
                handle(dissection, packet)
            }
        } catch {
            return error
        }
        return nil
    }

    private func write(_ analysis: CaptureAnalysis) throws {
        var mask = AddressMask()
        func finished(_ text: TextBuffer) -> String {
            let string = String(decoding: text.bytes, as: UTF8.self)
            return masksAddresses ? mask.apply(to: string) : string
        }
        var text = TextBuffer()
        if isJSON {
            text.append(try JSON.indented(analysis.reportWithSymptoms()))
        } else {
            analysis.report().append(to: &text, listsAllLines: timeline.isRequested)
        }
        var output = StandardOutput()
        output.text.append(finished(text))
        if let page {
            var html = TextBuffer()
            analysis.appendPage(to: &html)
            try PageFile.write(finished(html), to: page, isPrivate: true)
        }
        try output.flush()
    }

    /// The configuration that most nodes of an archive have.
    private static func commonCluster(in log: ClusterLog) -> ClusterDescription? {
        let texts = Dictionary(grouping: log.configurations, by: \.text)
        return texts.max { ($0.value.count, $0.key) < ($1.value.count, $1.key) }.flatMap {
            try? cluster(in: $0.key, file: "corosync.conf")
        }
    }

    /// Reads a file of corosync 3 or 2. Errors in it are tolerated, since they may have caused the outage. Host names
    /// are not resolved, since this is seldom a node of that cluster.
    private static func cluster(in text: String, file: String) throws -> ClusterDescription {
        var conf = try CorosyncConf(tolerating: text, file: file, generation: .corosync3, knownIDs: [:])
        if !conf.unread.isEmpty,
            let older = try? CorosyncConf(tolerating: text, file: file, generation: .corosync2, knownIDs: [:]),
            older.unread.count < conf.unread.count
        {
            conf = older
        }
        return cluster(of: conf)
    }

    /// By ring or link number.
    private static func addresses(of node: CorosyncConf.Node, in conf: CorosyncConf) -> [IPAddress?] {
        let numbers: [Int] = conf.transport == .knet ? conf.linkNumbers : Array(node.addresses.indices)
        var addresses = [IPAddress?](repeating: nil, count: (numbers.last ?? 0) + 1)
        for (number, text) in zip(numbers, node.addresses) { addresses[number] = IPAddress(text) }
        return addresses
    }

    private static func cluster(of conf: CorosyncConf) -> ClusterDescription {
        var cluster = ClusterDescription(
            nodes: conf.nodes.map {
                .init(id: $0.id, name: $0.pacemakerName, addresses: addresses(of: $0, in: conf), votes: $0.votes)
            }
        )
        cluster.ports = conf.networks.map(\.port)
        cluster.token = conf.timers.token.nanoseconds
        cluster.expectedVotes = conf.configuredExpectedVotes
        cluster.isTwoNode = conf.quorumOptions.twoNode
        cluster.survivesWithoutMajority = conf.quorumOptions.tieBreaker != nil || conf.quorumOptions.lastManStanding
        cluster.hasQuorumDevice = conf.entries["quorum.device.model"] != nil
        cluster.settings["port"] = "\(conf.port)"
        cluster.settings["timeouts"] = "\(conf.timers.token.nanoseconds / 1_000_000) ms"
        cluster.settings["nodelist"] = conf.nodes.map(\.id).sorted().map { "\($0)" }.joined(separator: " ")
        // The cipher and hash that secauth implies depend on the version.
        let implied: String? = conf.entries["totem.secauth"] == nil ? "none" : nil
        cluster.settings["cipher"] = conf.entries["totem.crypto_cipher"]?.value ?? implied
        cluster.settings["hash"] = conf.entries["totem.crypto_hash"]?.value ?? implied
        return cluster
    }
}
