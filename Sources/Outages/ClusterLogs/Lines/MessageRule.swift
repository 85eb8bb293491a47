import Masking

/// A daemon's message, and the events that it maps to.
struct MessageRule: Sendable {
    /// The texts that a pattern's `{}` matched.
    struct Values {
        /// PROCESSOR_COUNT_MAX of corosync.
        private static let nodeLimit = 384

        static let textLimit = 255
        /// The scheduler runs within seconds of a failure, but the limit must allow for the clock offset between two
        /// nodes.
        private static let recentFailure = 5 * 60 * Timestamp.second

        let all: [Cursor]
        /// The time of the line.
        let time: Timestamp?

        /// Reports quote these parts without their line, so they have no secrets.
        subscript(index: Int) -> String { Secrets.masked(all[index].prefix(Self.textLimit).text) }

        /// The first word, without punctuation after it.
        func word(_ index: Int) -> String {
            var rest = all[index].prefix(Self.textLimit)
            return Secrets.masked(rest.word(until: ",;").text)
        }

        /// The number that the text begins with, if it fits.
        func number<Number: FixedWidthInteger>(_ index: Int) -> Number? {
            var rest = all[index]
            guard let value = rest.number(), rest.number() == nil else { return nil }
            return Number(exactly: value)
        }

        /// A duration or a size, limited to 31 bits so that conversion to nanoseconds cannot overflow.
        func amount(_ index: Int) -> Int? { (number(index) as Int?).map { min($0, Int(Int32.max)) } }

        /// Whether a date such as `Dec 27 13:28:11 2026` is long before the line; nil if that cannot be determined.
        func isLongAgo(_ index: Int) -> Bool? {
            var rest = all[index]
            guard var now = time, let then = Timestamp(&rest) else { return nil }
            if now.hasYear, now.year == Timestamp.years.lowerBound {
                // The journal's JSON is in UTC, and the date is in local time. Zones differ by quarters of an hour.
                let year = CivilDate.year(ofSecond: Int(now.nanoseconds / Timestamp.second))
                let age = now.nanoseconds - then.wallClock(firstYear: year)
                return abs(age) > Timestamp.widestZone || abs(age - Timestamp.nearestZone(to: age)) > Self.recentFailure
            }
            now.hasYear = false
            now.year = 0
            let age = now.wallClock(firstYear: Timestamp.leapYear) - then.wallClock(firstYear: Timestamp.leapYear)
            return abs(age) > Self.recentFailure
        }

        /// The node ids that the text begins with, or that follow `label`.
        func nodes(_ index: Int, after label: String? = nil) -> [UInt32] {
            var rest = all[index]
            if let label {
                guard let offset = rest.offset(of: Array(label.utf8)) else { return [] }
                rest.advance(offset + label.utf8.count)
            }
            var nodes: [UInt32] = []
            while nodes.count < Self.nodeLimit {
                rest.skipSpaces()
                // corosync 2 prints ids that it derived from addresses as signed numbers.
                let sign = rest.skip("-") ? -1 : 1
                guard let value = rest.number(),
                    let node = UInt32(exactly: sign * value)
                        ?? Int32(exactly: sign * value).map(UInt32.init(bitPattern:))
                else { break }
                nodes.append(node)
            }
            return nodes
        }
    }

    private let pattern: Pattern
    private let kinds: @Sendable (Values) -> [LogEvent.Kind?]

    init(_ pattern: Pattern, _ kind: LogEvent.Kind) { self.init(pattern) { _ in kind } }

    init(_ pattern: Pattern, _ kind: @escaping @Sendable (Values) -> LogEvent.Kind?) {
        self.init(pattern: pattern, kinds: { [kind($0)] })
    }

    init(pattern: Pattern, kinds: @escaping @Sendable (Values) -> [LogEvent.Kind?]) {
        self.pattern = pattern
        self.kinds = kinds
    }

    /// The rules of one program, by the first byte of the messages that they can match.
    private struct Table {
        let rules: [[MessageRule]]

        init(_ all: [MessageRule]) {
            rules = (UInt8.min...UInt8.max).map { byte in all.filter { $0.pattern.initial ?? byte == byte } }
        }

        static let corosync = Table(MessageRule.corosync)
        static let pacemaker = Table(MessageRule.pacemaker)
        static let sbd = Table(MessageRule.sbd)
        /// On standard error, the lines of qdevice and of Ringbridge look alike.
        static let qdevice = Table(MessageRule.qdevice + MessageRule.ringbridge)
        static let ringbridge = Table(MessageRule.ringbridge)
        static let cman = Table(MessageRule.cmanDaemons)
        static let kernelCman = Table(MessageRule.kernelCman)
        static let packages = Table(MessageRule.packages)
        static let systemd = Table(MessageRule.systemd)
        static let kernel = Table(MessageRule.kernel)
        static let watchdog = Table(MessageRule.watchdog)
    }

    /// The result of matching a message against the rules.
    struct Reading {
        var kinds: [LogEvent.Kind] = []
        /// The message without the parts that differ between syslog and the daemon's own file.
        var text: Cursor
        /// Whether a rule matches the message, even if it yields no event.
        var isKnown = false
        var level = LogEvent.Level.info
        /// Whether a part of the cluster stack wrote it.
        var isOfCluster: Bool
    }

    static func read(_ message: Cursor, of program: Program, at time: Timestamp? = nil) -> Reading {
        var body = message
        body.skipSpaces()
        body.trimEnd()
        var reading = Reading(text: body, isOfCluster: program.isOfCluster)
        var mark: LogEvent.Level?
        let table: Table
        switch program {
        case .corosync:
            mark = LogEvent.Level(mark: body)
            if let subsystem = LogLine.subsystem(in: body) {
                reading.text.advance(subsystem.lowerBound)
                // openais logs this after every change of the ring, with or without quorum.
                if reading.text.starts(with: "[SYNC ] This node is within") { return reading }
                body.advance(subsystem.upperBound)
                body.skipSpaces()
                skipSourcePosition(&body)
            }
            table = .corosync
        case .pacemaker, .sbd:
            mark = skipLevelAndFunction(&body)
            reading.text = body.prefix(body.offset(of: detailSeparator) ?? body.count)
            // The node id is the only useful part of the details.
            if !body.starts(with: "Node ") { body = reading.text }
            table = program.source == .watchdog ? .sbd : .pacemaker
        case .qdevice, .ringbridge, .cman:
            // rgmanager and qdiskd of RHEL 4 and 5 write `<err>`.
            if LogLine.isLevel(body) || body.skip("<") { mark = LogEvent.Level(mark: body.word()) }
            body.skipSpaces()
            reading.text = body
            table = program.source == .cman ? .cman : program.source == .ringbridge ? .ringbridge : .qdevice
        case .packages: table = .packages
        case .systemd: table = .systemd
        case .kernel:
            reading.isOfCluster = body.skip("CMAN: ")
            table = reading.isOfCluster ? .kernelCman : .kernel
        case .watchdog: table = .watchdog
        case .agent(let tag):
            reading.kinds = agentError(body, tag: tag).map { [$0] } ?? []
            reading.level = reading.kinds.isEmpty ? .info : .error
            return reading
        case .pmxcfs, .other: return reading
        }
        let rules = table.rules[Int(body[0])]
        let absentPairs = ~body.pairs
        for index in rules.indices where rules[index].pattern.pairs & absentPairs == 0 {
            guard let values = rules[index].pattern.match(body) else { continue }
            reading.isKnown = true
            reading.kinds = rules[index].kinds(Values(all: values, time: time)).compactMap { $0 }
            if !reading.kinds.isEmpty { break }
        }
        reading.level = mark ?? (reading.isOfCluster && !reading.isKnown ? LogEvent.Level(wording: body) : .info)
        return reading
    }

    private static let sourceFile = Array(".c:".utf8)
    private static let underscore = Array("_".utf8)
    /// In Pacemaker's own file, this separator precedes details that are not sent to syslog.
    private static let detailSeparator = Array(" | ".utf8)

    /// `fileline: on` and `function_name: on` put `totemsrp.c:2140` and a function's name in front of the message.
    private static func skipSourcePosition(_ body: inout Cursor) {
        for _ in 0..<2 {
            var rest = body
            let word = rest.word()
            // A message can begin with a function of NSS, such as `PK11_DigestFinal`.
            let isFunction = word.offset(of: underscore) != nil && word[0] > UInt8(ascii: "Z")
            guard word.offset(of: sourceFile) != nil || isFunction else { return }
            rest.skipSpaces()
            body = rest
        }
    }

    /// Skips `(function) notice: `, `notice: function: `, sbd's `cluster: warning: function: `, and the marks in front
    /// of the scheduler's actions. Returns the level.
    private static func skipLevelAndFunction(_ body: inout Cursor) -> LogEvent.Level {
        var level = LogEvent.Level.info
        for _ in 0..<5 {
            var rest = body
            let word = rest.word()
            let isCapitalised = word[0] >= UInt8(ascii: "A") && word[0] <= UInt8(ascii: "Z")
            let mark = LogEvent.Level(mark: word)
            let isName = !isCapitalised || mark != nil || word.starts(with: "Log") || word.starts(with: "Actions")
            let isLabel = word[word.count - 1] == UInt8(ascii: ":") && isName
            guard isLabel || word.starts(with: "(") || word.equals("*") else { break }
            level = max(level, mark ?? .info)
            rest.skipSpaces()
            // rsyslog escapes the tab after a function's name.
            rest.skip("#011")
            body = rest
        }
        return level
    }
}
