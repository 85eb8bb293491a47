import ArgumentParser
import Captures
import Glibc
import LinuxRuntime

/// The options that say where packets come from.
struct PacketInput: ParsableArguments {
    @Argument(help: ArgumentHelp("Capture files, merged by time; - is standard input.", valueName: "file"), completion: .file())
    var files: [String] = []

    @Option(name: .customShort("r"), help: ArgumentHelp("A capture file, as with tshark.", valueName: "file"), completion: .file())
    var read: [String] = []

    @Option(name: .customShort("i"), help: ArgumentHelp("Capture live on this interface; repeatable.", valueName: "interface"))
    var interfaces: [String] = []

    @Option(
        name: .customShort("f"),
        help: ArgumentHelp("With -i: the capture filter, as in pcap-filter(7); by default cluster traffic.", valueName: "filter")
    )
    var filter: String?

    @Option(name: .customShort("s"), help: ArgumentHelp("With -i: bytes to capture per packet; 0 captures all.", valueName: "length"))
    var snapLength: Int?

    @Flag(name: .customShort("p"), help: "With -i: only packets for this host (no promiscuous mode).")
    var isNotPromiscuous = false

    @Flag(inversion: .prefixedNo, help: "Show progress for large files. On by default if only standard error is a terminal.")
    var progress: Bool?

    /// Says so when nothing is to be read.
    func requireInput() throws {
        guard interfaces.isEmpty, paths.isEmpty else { return }
        throw ValidationError("no input: give a capture file, - for standard input, or -i INTERFACE")
    }

    /// The files, in the order in which they count.
    var paths: [String] { read + files }

    func validate() throws {
        if let interface = interfaces.first {
            guard Set(interfaces).count == interfaces.count else { throw ValidationError("-i \(interface) is given twice") }
            guard interfaces.count == 1 || !interfaces.contains("any") else {
                throw ValidationError("-i any captures on every interface already")
            }
            if let file = read.first {
                throw ValidationError("-i \(interface) captures live, and -r \(file) reads a file: give one of the two")
            }
            guard files.isEmpty else {
                throw ValidationError(
                    "-i captures live, but a file is given too: \(files.joined(separator: " ")). Give one; pass a capture filter with -f"
                )
            }
        } else {
            guard filter == nil, snapLength == nil, !isNotPromiscuous else { throw ValidationError("-f, -s and -p need -i") }
        }
        if paths.count(where: { $0 == "-" }) > 1 { throw ValidationError("standard input can be read only once") }
        if let snapLength, snapLength < 0 { throw ValidationError("-s needs a number of 0 or more") }
    }

    /// Opens what the options name. Several files are merged; `offsets` are added to the times of each, in nanoseconds.
    func open(offsets: [Int64] = []) throws(CaptureError) -> OpenedInput {
        if !interfaces.isEmpty {
            // From here on what strangers send is read, which needs nothing of root but its files.
            defer { Privileges.files.keep() }
            var options = LiveCapture.Options()
            if let filter { options.filter = CaptureFilter(filter) }
            if let snapLength { options.snapLength = snapLength }
            options.isPromiscuous = !isNotPromiscuous
            let stop = StopSignals()
            guard interfaces.count > 1 else {
                let capture = try LiveCapture(interface: interfaces[0], options: options, stop: stop)
                return OpenedInput(source: capture, files: [], captures: [capture], progress: nil)
            }
            let together = try LiveCaptures(interfaces: interfaces, options: options, stop: stop)
            return OpenedInput(source: together, files: [], captures: together.captures, progress: nil)
        }
        let isShown = progress ?? (isatty(STDERR_FILENO) == 1 && isatty(STDOUT_FILENO) == 0)
        if paths.count == 1 {
            let reader = try PacketReader(path: paths[0])
            return OpenedInput(source: reader, files: [reader], captures: [], progress: isShown ? ProgressLine() : nil)
        }
        // One file that cannot be read does not take the others with it.
        var readers: [PacketReader] = []
        var sources: [any PacketSource] = []
        for (index, path) in paths.enumerated() {
            do throws(CaptureError) {
                let reader = try PacketReader(path: path)
                readers.append(reader)
                sources.append(index < offsets.count && offsets[index] != 0 ? AlignedPackets(reader, offset: offsets[index]) : reader)
            } catch {
                sources.append(UnreadablePackets(path: path, error))
            }
        }
        return OpenedInput(source: MergedPackets(sources), files: readers, captures: [], progress: isShown ? ProgressLine() : nil)
    }
}

/// What `PacketInput` opened.
struct OpenedInput {
    /// Where the packets come from.
    let source: any PacketSource
    fileprivate let files: [PacketReader]
    fileprivate let captures: [LiveCapture]
    fileprivate var progress: ProgressLine?

    fileprivate init(source: any PacketSource, files: [PacketReader], captures: [LiveCapture], progress: ProgressLine?) {
        self.source = source
        self.files = files
        self.captures = captures
        self.progress = progress
    }

    /// Tells of files that ended before their end while others went on, but for the first: that one ends the command.
    func tellOtherFailures() {
        guard let merged = source as? MergedPackets else { return }
        for failure in merged.failures.dropFirst() { StandardError.report("ringbridge: \(failure)") }
    }

    /// Tells how far the files have been read when `frame` has been reached and it is time to.
    mutating func showProgress(frame: Int) {
        progress?.update(frame: frame, files: files)
    }

    /// Removes the progress line, and says of a live capture what was lost.
    mutating func finish() {
        progress?.remove()
        for capture in captures {
            StandardError.write("\(captures.count > 1 ? "\(capture.name): " : "")\(capture.counters)\n")
        }
    }
}

/// One line on the standard error that is written over again and again.
private struct ProgressLine {
    /// How often it looks at the clock, in packets, and writes, in seconds.
    private static let packetsBetweenLooks = 8192
    private static let interval = 1

    private var lastTime = time(nil)
    private var isShown = false

    mutating func update(frame: Int, files: [PacketReader]) {
        guard frame % Self.packetsBetweenLooks == 0 else { return }
        let now = time(nil)
        guard now - lastTime >= Self.interval else { return }
        lastTime = now
        let known = files.compactMap(\.progress)
        isShown = true
        guard known.count == files.count else { return StandardError.write("\r\(frame) packets") }
        let read = known.reduce(0) { $0 + $1.read }
        let size = max(known.reduce(0) { $0 + $1.size }, 1)
        StandardError.write("\r\(100 * read / size) %, \(frame) packets")
    }

    mutating func remove() {
        // The second part is the terminals' sequence that clears what is right of the cursor (ECMA-48, EL).
        if isShown { StandardError.write("\r\u{1B}[K") }
        isShown = false
    }
}
