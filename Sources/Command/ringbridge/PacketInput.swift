import ArgumentParser
import Captures
import Crossing
import Glibc
import LinuxRuntime
import OutageViews

/// The options that select the source of packets.
struct PacketInput: ParsableArguments {
    @Argument(
        help: ArgumentHelp(
            """
            Capture files, which are merged by time; - is standard input. `analyze` also accepts log files, \
            directories, and archives such as sosreports.
            """,
            valueName: "file"
        ),
        completion: .file()
    )
    var files: [String] = []

    @Option(
        name: .customShort("r"),
        help: ArgumentHelp("A capture file, as with tshark.", valueName: "file"),
        completion: .file()
    )
    var read: [String] = []

    @Option(
        name: .customShort("i"),
        help: ArgumentHelp("Capture live on this interface; repeatable.", valueName: "interface")
    )
    var interfaces: [String] = []

    @Option(
        name: .customShort("f"),
        help: ArgumentHelp(
            "With -i: the capture filter, as in pcap-filter(7); by default cluster traffic.",
            valueName: "filter"
        )
    )
    var filter: String?

    @Option(
        name: .customShort("s"),
        help: ArgumentHelp("With -i: bytes to capture per packet; 0 captures all.", valueName: "length")
    )
    var snapLength: Int?

    @Flag(name: .customShort("p"), help: "With -i: only packets for this host (no promiscuous mode).")
    var isNotPromiscuous = false

    @Flag(
        inversion: .prefixedNo,
        help: "Show progress for large files. On by default if only standard error is a terminal."
    )
    var progress: Bool?

    /// Throws if neither a file nor an interface is named.
    func requireInput() throws {
        guard interfaces.isEmpty, paths.isEmpty else { return }
        throw ValidationError("no input: give a capture file, - for standard input, or -i INTERFACE")
    }

    /// All files, those of -r first.
    var paths: [String] { read + files }

    func validate() throws {
        if let interface = interfaces.first {
            guard Set(interfaces).count == interfaces.count else {
                throw ValidationError("-i \(interface) is given twice")
            }
            guard interfaces.count == 1 || !interfaces.contains("any") else {
                throw ValidationError("-i any captures on every interface already")
            }
            if let file = read.first {
                throw ValidationError("-i \(interface) captures live, and -r \(file) reads a file: give one of the two")
            }
            guard files.isEmpty else {
                throw ValidationError(
                    """
                    -i captures live, but a file is given too: \(files.joined(separator: " ")). Give one; \
                    pass a capture filter with -f
                    """
                )
            }
        } else {
            guard filter == nil, snapLength == nil, !isNotPromiscuous else {
                throw ValidationError("-f, -s and -p need -i")
            }
        }
        if paths.count(where: { $0 == "-" }) > 1 { throw ValidationError("standard input can be read only once") }
        if let snapLength, snapLength < 0 { throw ValidationError("-s needs a number of 0 or more") }
    }

    /// Opens the files on one clock, and returns what was added to the times of each capture.
    func openAligned() throws(CaptureError) -> (input: OpenedInput, offsets: [Int64?]) {
        let files = CaptureFiles(paths)
        // The rotated files of one host share no packet, and must not be aligned with each other.
        guard files.groups.count == paths.count else { return (opened(files.open().source), files.offsets) }
        return (try open(offsets: files.offsets), files.offsets)
    }

    private var showsProgress: Bool { progress ?? (isatty(STDERR_FILENO) == 1 && isatty(STDOUT_FILENO) == 0) }

    /// For a source that opens its files itself.
    func opened(_ source: any PacketSource) -> OpenedInput {
        OpenedInput(source: source, files: [], captures: [], progress: showsProgress ? ProgressLine() : nil)
    }

    /// Opens the files or interfaces. Several files are merged; `offsets` are added to the times of each, in
    /// nanoseconds.
    func open(offsets: [Int64?] = []) throws(CaptureError) -> OpenedInput {
        if !interfaces.isEmpty {
            // The packets are untrusted, so once the capture is open, drop all of root's privileges except file access.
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
        let isShown = showsProgress
        if paths.count == 1 {
            let reader = try PacketReader(path: paths[0])
            return OpenedInput(source: reader, files: [reader], captures: [], progress: isShown ? ProgressLine() : nil)
        }
        // An unreadable file must not prevent reading the others.
        var readers: [PacketReader] = []
        var sources: [any PacketSource] = []
        for (index, path) in paths.enumerated() {
            do throws(CaptureError) {
                let reader = try PacketReader(path: path)
                readers.append(reader)
                let offset = index < offsets.count ? offsets[index] ?? 0 : 0
                sources.append(offset != 0 ? AlignedPackets(reader, offset: offset) : reader)
            } catch {
                sources.append(UnreadablePackets(path: path, error))
            }
        }
        return OpenedInput(
            source: MergedPackets(sources),
            files: readers,
            captures: [],
            progress: isShown ? ProgressLine() : nil
        )
    }
}

/// The files or live captures that `PacketInput` has opened.
struct OpenedInput {
    let source: any PacketSource
    fileprivate let files: [PacketReader]
    fileprivate let captures: [LiveCapture]
    fileprivate var progress: ProgressLine?

    fileprivate init(source: any PacketSource, files: [PacketReader], captures: [LiveCapture], progress: ProgressLine?)
    {
        self.source = source
        self.files = files
        self.captures = captures
        self.progress = progress
    }

    /// Reports the read errors of merged files, except the first, which the command throws.
    func reportOtherFailures() {
        guard let merged = source as? MergedPackets else { return }
        for failure in merged.failures.dropFirst() { StandardError.report("ringbridge: \(failure)") }
    }

    /// Updates the progress line, at most once per second.
    mutating func showProgress(frame: Int) {
        progress?.update(frame: frame, files: files)
    }

    /// Removes the progress line, and prints each live capture's counters, including drops.
    mutating func finish() {
        progress?.remove()
        for capture in captures {
            StandardError.write("\(captures.count > 1 ? "\(capture.name): " : "")\(capture.counters)\n")
        }
    }
}

/// A line on standard error that is updated in place.
private struct ProgressLine {
    private static let packetsPerClockCheck = 8192
    private static let secondsPerUpdate = 1

    private var lastTime = time(nil)
    private var isShown = false

    mutating func update(frame: Int, files: [PacketReader]) {
        guard frame % Self.packetsPerClockCheck == 0 else { return }
        let now = time(nil)
        guard now - lastTime >= Self.secondsPerUpdate else { return }
        lastTime = now
        let known = files.compactMap(\.progress)
        isShown = true
        guard known.count == files.count, !files.isEmpty else { return StandardError.write("\r\(frame) packets") }
        let read = known.reduce(0) { $0 + $1.read }
        let size = max(known.reduce(0) { $0 + $1.size }, 1)
        StandardError.write("\r\(100 * read / size) %, \(frame) packets")
    }

    mutating func remove() {
        // ESC [ K erases the rest of the line (ECMA-48, EL).
        if isShown { StandardError.write("\r\u{1B}[K") }
        isShown = false
    }
}
