/// A message of a daemon, and the events that it stands for.
struct MessageRule: Sendable {
    /// The texts that a pattern's `{}` matched.
    struct Values {
        /// PROCESSOR_COUNT_MAX of corosync.
        private static let nodeLimit = 384

        let all: [Cursor]

        subscript(index: Int) -> String { all[index].prefix(255).text }

        /// The first word, without punctuation after it.
        func word(_ index: Int) -> String {
            var rest = all[index].prefix(255)
            return rest.word(until: ",;").text
        }

        /// The number that the text begins with, if it fits.
        func number<Number: FixedWidthInteger>(_ index: Int) -> Number? {
            var rest = all[index]
            guard let value = rest.number(), rest.number() == nil else { return nil }
            return Number(exactly: value)
        }

        /// A duration or a size. It has 31 bits, so that it can be converted to nanoseconds.
        func amount(_ index: Int) -> Int? { (number(index) as Int?).map { min($0, Int(Int32.max)) } }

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
                    let node = UInt32(exactly: sign * value) ?? Int32(exactly: sign * value).map(UInt32.init(bitPattern:))
                else { break }
                nodes.append(node)
            }
            return nodes
        }
    }

    private let pattern: Pattern
    private let kinds: @Sendable (Values) -> [LogEvent.Kind?]

    init(_ pattern: Pattern, _ kind: LogEvent.Kind) { self.init(pattern) { _ in kind } }

    init(_ pattern: Pattern, _ kind: @escaping @Sendable (Values) -> LogEvent.Kind?) { self.init(pattern: pattern, kinds: { [kind($0)] }) }

    init(pattern: Pattern, kinds: @escaping @Sendable (Values) -> [LogEvent.Kind?]) {
        (self.pattern, self.kinds) = (pattern, kinds)
    }

    /// The events of a message, and its text without what differs between syslog and the daemon's own file.
    static func read(_ message: Cursor, of program: Program) -> (kinds: [LogEvent.Kind], text: Cursor)? {
        var body = message
        body.skipSpaces()
        body.trimEnd()
        var text = body
        let rules: [MessageRule]
        switch program {
        case .corosync:
            if let offset = LogLine.subsystemOffset(in: body) {
                text.advance(offset)
                body.advance(offset + 8)
                body.skipSpaces()
                // `fileline: on` and `function_name: on`.
                if let values = sourcePosition.match(body.prefix(80)), values[0].offset(of: [0x20]) == nil {
                    _ = body.word()
                    body.skipSpaces()
                }
            }
            rules = corosync
        case .pacemaker, .sbd:
            skipLevelAndFunction(&body)
            text = body.prefix(body.offset(of: detailSeparator) ?? body.count)
            rules = program == .sbd ? sbd : pacemaker
        case .qdevice: rules = qdevice
        case .systemd: rules = systemd
        case .kernel: rules = kernel
        case .other: return nil
        }
        for rule in rules {
            if let values = rule.pattern.match(body) { return (rule.kinds(Values(all: values)).compactMap { $0 }, text) }
        }
        return nil
    }

    private static let sourcePosition: Pattern = "{}.c:"
    /// Pacemaker's file has details after this, which syslog does not get.
    private static let detailSeparator = Array(" | ".utf8)

    /// Skips `(function) notice: `, `notice: function: ` and sbd's `cluster: warning: function: `.
    private static func skipLevelAndFunction(_ body: inout Cursor) {
        for _ in 0..<4 {
            var rest = body
            let word = rest.word()
            guard word[0] == 0x28 || word[word.count - 1] == 0x3A && (word[0] < 0x41 || word[0] > 0x5A) else { return }
            rest.skipSpaces()
            body = rest
        }
    }
}
