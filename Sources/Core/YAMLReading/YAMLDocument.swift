import CLibYAML

extension YAMLNode {
    /// The maximum nesting depth, far beyond that of any hand-written file.
    static let depthLimit = 64

    /// The single document in `text`; nil if the text is empty.
    public static func document(_ text: String) throws(YAMLProblem) -> YAMLNode? {
        // Windows editors begin a file with a byte order mark.
        var text = text.hasPrefix("\u{FEFF}") ? String(text.dropFirst()) : text
        return try text.withUTF8 { bytes in
            Result { () throws(YAMLProblem) in
                var events = YAMLEvents(bytes)
                return try events.document()
            }
        }.get()
    }
}

/// Builds a tree from libyaml's events.
private struct YAMLEvents: ~Copyable {
    private let parser = UnsafeMutablePointer<yaml_parser_t>.allocate(capacity: 1)
    private let bytes: UnsafeBufferPointer<UInt8>
    /// The anchored nodes and their depths, for resolving later aliases.
    private var anchors: [String: (node: YAMLNode, levels: Int)] = [:]
    /// The deepest level reached within the current node.
    private var deepest = 0

    /// `bytes` must outlive the value.
    init(_ bytes: UnsafeBufferPointer<UInt8>) {
        self.bytes = bytes
        precondition(yaml_parser_initialize(parser) == 1, "out of memory")
        yaml_parser_set_encoding(parser, YAML_UTF8_ENCODING)
        yaml_parser_set_input_string(parser, bytes.baseAddress, bytes.count)
    }

    deinit {
        yaml_parser_delete(parser)
        parser.deallocate()
    }

    mutating func document() throws(YAMLProblem) -> YAMLNode? {
        while true {
            let event = try next()
            switch event.type {
            case YAML_STREAM_START_EVENT, YAML_DOCUMENT_START_EVENT: continue
            case YAML_STREAM_END_EVENT: return nil
            default: break
            }
            let root = try node(event, depth: 0)
            _ = try next()
            let end = try next()
            guard end.type == YAML_STREAM_END_EVENT else {
                throw YAMLProblem(
                    reason: "contains more than one YAML document",
                    remedy: "remove all but one",
                    line: end.line
                )
            }
            return root
        }
    }

    /// A copy of a libyaml event that owns its data.
    private struct Event {
        var type: yaml_event_type_t
        var line: Int
        var text = ""
        var anchor: String?
    }

    private mutating func next() throws(YAMLProblem) -> Event {
        var raw = yaml_event_t()
        guard yaml_parser_parse(parser, &raw) == 1 else { throw problem }
        defer { yaml_event_delete(&raw) }
        var event = Event(type: raw.type, line: raw.start_mark.line + 1)
        switch raw.type {
        case YAML_SCALAR_EVENT:
            let scalar = raw.data.scalar
            event.text = String(decoding: UnsafeBufferPointer(start: scalar.value, count: scalar.length), as: UTF8.self)
            event.anchor = Self.name(scalar.anchor)
        case YAML_SEQUENCE_START_EVENT: event.anchor = Self.name(raw.data.sequence_start.anchor)
        case YAML_MAPPING_START_EVENT: event.anchor = Self.name(raw.data.mapping_start.anchor)
        case YAML_ALIAS_EVENT: event.anchor = Self.name(raw.data.alias.anchor)
        default: break
        }
        return event
    }

    private static func name(_ text: UnsafeMutablePointer<yaml_char_t>?) -> String? {
        text.map { String(cString: $0) }
    }

    /// The parser's error. The context marks where the broken construct began, which is more useful than where the
    /// parser noticed.
    private var problem: YAMLProblem {
        let state = parser.pointee
        let reason = state.problem.map { String(cString: $0) } ?? "cannot be read"
        let line =
            if state.error == YAML_READER_ERROR {
                // An invalid character has a byte offset, but no mark.
                bytes.prefix(state.problem_offset).count { $0 == UInt8(ascii: "\n") }
            } else {
                (state.context == nil ? state.problem_mark : state.context_mark).line
            }
        // Tabs cannot indent, and libyaml's message does not always mention the tab.
        let found = bytes.split(separator: UInt8(ascii: "\n"), omittingEmptySubsequences: false).dropFirst(
            state.problem_mark.line
        ).first
        if state.error == YAML_SCANNER_ERROR, found?.first(where: { $0 != UInt8(ascii: " ") }) == UInt8(ascii: "\t") {
            let line = state.problem_mark.line + 1
            return YAMLProblem(
                reason: "is indented with a tab, which YAML does not allow",
                remedy: "indent with spaces",
                line: line
            )
        }
        return YAMLProblem(
            reason: "is not YAML: \(reason)",
            remedy: "check the indentation, quotes and brackets from this line on",
            line: line + 1
        )
    }

    /// The node that begins with `event`.
    private mutating func node(_ event: Event, depth: Int) throws(YAMLProblem) -> YAMLNode {
        try enter(depth, event)
        let content: YAMLNode.Content
        let outer = deepest
        deepest = depth
        defer { deepest = max(deepest, outer) }
        switch event.type {
        case YAML_ALIAS_EVENT:
            guard let name = event.anchor, let (node, levels) = anchors[name] else {
                throw YAMLProblem(
                    reason: "the alias \(event.anchor ?? "") has no anchor",
                    remedy: "define the anchor above it",
                    line: event.line
                )
            }
            // Nested aliases could otherwise build a tree of any depth, which would overflow the stack of code that
            // walks it.
            try enter(depth + levels, event)
            return YAMLNode(content: node.content, line: event.line)
        case YAML_SEQUENCE_START_EVENT: content = .sequence(try elements(depth: depth))
        case YAML_MAPPING_START_EVENT: content = .mapping(try entries(depth: depth))
        default: content = .scalar(event.text)
        }
        let node = YAMLNode(content: content, line: event.line)
        if let anchor = event.anchor { anchors[anchor] = (node, deepest - depth) }
        return node
    }

    /// Throws if `depth` exceeds the limit.
    private mutating func enter(_ depth: Int, _ event: Event) throws(YAMLProblem) {
        guard depth <= YAMLNode.depthLimit else {
            throw YAMLProblem(
                reason: "has more than \(YAMLNode.depthLimit) levels of nesting",
                remedy: "nest less deeply",
                line: event.line
            )
        }
        deepest = max(deepest, depth)
    }

    private mutating func elements(depth: Int) throws(YAMLProblem) -> [YAMLNode] {
        var elements: [YAMLNode] = []
        while true {
            let event = try next()
            if event.type == YAML_SEQUENCE_END_EVENT { return elements }
            elements.append(try node(event, depth: depth + 1))
        }
    }

    private mutating func entries(depth: Int) throws(YAMLProblem) -> [YAMLNode.Entry] {
        var entries: [YAMLNode.Entry] = []
        var names: Set<String> = []
        while true {
            let event = try next()
            if event.type == YAML_MAPPING_END_EVENT { return entries }
            let key = try node(event, depth: depth + 1)
            guard let name = key.text else {
                let remedy = "remove its brackets, or put it in quotes"
                throw YAMLProblem(reason: "a key is not a string", remedy: remedy, line: key.line)
            }
            guard names.insert(name).inserted else {
                throw YAMLProblem(reason: "duplicate key \(name)", remedy: "remove one of the two", line: key.line)
            }
            entries.append(YAMLNode.Entry(key: key, value: try node(next(), depth: depth + 1)))
        }
    }
}
