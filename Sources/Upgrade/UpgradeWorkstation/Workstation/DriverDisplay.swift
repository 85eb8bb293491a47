import Glibc
import LinuxRuntime
import Reporting
import Synchronization
import UpgradeDriver

/// Shows the driver's progress. In a terminal the last line is live; in a pipe each event is a plain line.
package final class DriverDisplay: Sendable {
    package enum Style: Sendable {
        case brief, verbose, json
    }

    /// The driver's current wait.
    private struct Wait {
        var text: String
        var since: Double
        var isProgress = false
        var until: Double?
    }

    private struct State {
        var wait: Wait?
        /// By node, the commands that take long. They say more than the wait does.
        var commands: [String: Wait] = [:]
        /// The log of the latest hook.
        var log: String?
        /// Whether the cursor is on a line that the next one replaces.
        var isLineOpen = false
        /// When the latest line was printed.
        var printedAt = Double(WallClock.now()) / 1e9
        var exposure: Exposure?
        /// It gets every event too.
        var transcript: DriverDisplay?
        /// Ends the process, after a signal that waits for the end of the exposure.
        var ending: (@Sendable () -> Void)?

        var shown: Wait? { commands.values.min { $0.since < $1.since } ?? wait }
    }

    /// After how many seconds without a line a pipe is told what the driver is waiting for.
    private static let reminderInterval = 60.0
    /// After how many seconds a wait gets a line in a brief log. By then its text has the cause.
    private static let ordinaryWait = 15.0

    package static var isInteractive: Bool { isatty(STDIN_FILENO) == 1 && isatty(STDOUT_FILENO) == 1 }

    private let style: Style
    private let width: @Sendable () -> Int
    private let output: Int32
    private let isTerminal: Bool
    private let state = Mutex(State())

    /// `width` returns that of the terminal.
    package init(_ style: Style, to output: Int32 = STDOUT_FILENO, width: @escaping @Sendable () -> Int) {
        self.style = style
        self.width = width
        self.output = output
        isTerminal = isatty(output) == 1
    }

    /// From now on, it also appends the verbose text to the file at `path`, until the process ends. A failure to write
    /// there must not stop a run.
    package func transcribe(to path: String, under heading: String) {
        let file = open(path, O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0o600)
        guard file >= 0 else { return }
        _ = SmallFile.write("\n\(Self.clock(Double(time(nil)), format: "%F %T"))  \(heading.visible)\n".utf8, to: file)
        state.withLock { $0.transcript = DriverDisplay(.verbose, to: file) { 0 } }
    }

    package func transcribe(_ outcome: DriverOutcome) { state.withLock { $0.transcript?.show(outcome) } }

    /// Keeps the waiting line's clock running. At SIGINT or SIGTERM it prints `notice` as soon as there is no exposure,
    /// and the signal ends the process. SIGHUP only calls `hangUp`. Call it before any other thread starts.
    package func start(notice: @escaping @Sendable () -> String, hangUp: @escaping @Sendable () -> Void) throws {
        var signals = sigset_t()
        for number in [SIGINT, SIGTERM, SIGHUP] {
            // A shell starts a background job with SIGINT ignored, and nohup ignores SIGHUP.
            let inherited = signal(number, SIG_DFL)
            if inherited == nil { sigaddset(&signals, number) } else { signal(number, inherited) }
        }
        pthread_sigmask(SIG_BLOCK, &signals, nil)
        try BackgroundThread.start { [self, signals] in
            var signals = signals
            var second = timespec(tv_sec: 1, tv_nsec: 0)
            while true {
                switch sigtimedwait(&signals, nil, &second) {
                case ...0: tick()
                case SIGHUP: hangUp()
                case let number:
                    // A second signal ends the process at once, even if its output is blocked.
                    var fatal = signals
                    sigdelset(&fatal, SIGHUP)
                    pthread_sigmask(SIG_UNBLOCK, &fatal, nil)
                    for each in [SIGINT, SIGTERM] { sigdelset(&signals, each) }
                    interrupt(by: number, notice: notice)
                }
            }
        }
    }

    private func interrupt(by number: Int32, notice: @escaping @Sendable () -> String) {
        let ending: @Sendable () -> Void = {
            _ = SmallFile.write("\nInterrupted. \(notice().visible)\n".utf8, to: STDERR_FILENO)
            kill(getpid(), number)
        }
        // The driver reports each step and each exposure before it acts, so the lock keeps the notice true.
        state.withLock { state in
            guard let exposure = state.exposure else { return ending() }
            state.ending = ending
            let text =
                "\n\(exposure.text), so the driver stops only once that is over. "
                + "If you interrupt it again, it stops at once, and that lasts until you repeat the command.\n"
            _ = SmallFile.write(text.utf8, to: STDERR_FILENO)
        }
    }

    package func note(_ exposure: Exposure?) {
        state.withLock { state in
            state.exposure = exposure
            if exposure == nil { state.ending?() }
        }
    }

    package func show(_ event: DriverEvent) {
        state.withLock { state in
            state.transcript?.show(event)
            if style == .json { return put((try? JSON.line(event)) ?? "", &state) }
            if style == .brief, event.isDetail {
                state.wait = event.state == .done ? nil : Wait(text: event.line, since: event.time)
                return
            }
            if event.event == .output { return showOutput(event, &state) }
            if event.event == .command { return showCommand(event, &state) }
            if [.outage, .notice].contains(event.event) {
                return put("\(Self.clock(event.time))  \(event.line)\n", &state)
            }
            if event.event == .waiting {
                state.wait?.until = event.until
                guard event.line != state.wait?.text else { return }
                // The progress of a resynchronisation changes every few seconds, which would flood a log.
                if !isTerminal, event.seen?.first?.isCatchingUp == true, state.wait?.isProgress == true {
                    state.wait?.text = event.line
                    return
                }
                state.wait = Wait(text: event.line, since: event.since ?? event.time)
                state.wait?.until = event.until
                state.wait?.isProgress = event.seen?.first?.isCatchingUp == true
                let isOrdinary = event.time - (event.since ?? event.time) < Self.ordinaryWait || event.seen == []
                guard isTerminal || style == .verbose || !isOrdinary else { return }
                return showWait(at: event.time, &state)
            }
            state.wait = nil
            // A step is shown when it starts. These three are only ever done.
            guard event.state == .started || [.begin, .end, .skip].contains(event.step) else { return }
            put("\(Self.clock(event.time))  \(event.line)\n", &state)
            guard event.state == .started else { return }
            state.wait = Wait(text: "\(event.line): still running", since: event.time)
        }
    }

    package func show(_ outcome: DriverOutcome) {
        state.withLock { state in
            state.wait = nil
            // A log keeps each message on one line, for grep.
            let text = isTerminal ? TextWrap.paragraphs(outcome.text, width: width()) : outcome.text
            put(style == .json ? (try? JSON.line(outcome)) ?? "" : text, &state)
        }
    }

    private func showCommand(_ event: DriverEvent, _ state: inout State) {
        state.commands[event.node ?? ""] = event.since.map { Wait(text: event.line, since: $0) }
        // The step has named the work, and its end needs no line. Only a terminal has room for the clock meanwhile.
        if event.state == .failed { put("\(Self.clock(event.time))  \(event.line)\n", &state) }
    }

    private func showOutput(_ event: DriverEvent, _ state: inout State) {
        let node = event.node ?? ""
        if let log = event.log, log != state.log {
            put("\(Self.clock(event.time))  \("\(node): the hook's log is \(log)".visible)\n", &state)
            state.log = log
        }
        let text = event.text.isEmpty ? "\(node): \(event.step?.title ?? "hook"): still running".visible : event.line
        state.wait = Wait(text: text, since: event.since ?? event.time)
    }

    private func tick() {
        let now = Double(WallClock.now()) / 1e9
        state.withLock { state in
            guard let wait = state.shown else { return }
            // A long wait doubles the time to the next reminder.
            let interval = isTerminal ? 1 : max(Self.reminderInterval, wait.isProgress ? 0 : (now - wait.since) / 2)
            guard now - state.printedAt >= interval else { return }
            showWait(at: now, &state)
        }
    }

    private func showWait(at now: Double, _ state: inout State) {
        guard let wait = state.shown else { return }
        let line = "\(Self.clock(now))  \(wait.text)"
        let elapsed = " (\(Self.times(since: wait.since, until: wait.until, at: now)))"
        put(isTerminal ? line.prefix(max(0, width() - elapsed.count - 1)) + elapsed : "\(line)\(elapsed)\n", &state)
        state.isLineOpen = isTerminal
    }

    /// A slow query can outlast the timeout of a gate.
    static func times(since start: Double, until end: Double?, at now: Double) -> String {
        guard let end, end - now >= 1 else { return elapsedTime(now - start) }
        return "\(elapsedTime(now - start)), \(elapsedTime(end - now)) left"
    }

    private func put(_ text: String, _ state: inout State) {
        _ = SmallFile.write(((state.isLineOpen ? "\r\u{1B}[K" : "") + text).utf8, to: output)
        state.isLineOpen = false
        state.printedAt = Double(WallClock.now()) / 1e9
    }

    /// Seconds since 1970 in local time, with a format of strftime(3).
    package static func clock(_ seconds: Double, format: String = "%T") -> String {
        var time = time_t(exactly: seconds.rounded(.down)) ?? 0
        var parts = tm()
        localtime_r(&time, &parts)
        var text = [UInt8](repeating: 0, count: 64)
        let count = strftime(&text, text.count, format, &parts)
        return String(decoding: text[..<count], as: UTF8.self)
    }
}
