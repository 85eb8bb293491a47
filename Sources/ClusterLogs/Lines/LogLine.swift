/// Who wrote a line. Only these programs are believed: anyone can make sshd log a text of their choice.
enum Program {
    case corosync, qdevice, pacemaker, sbd, systemd, kernel, other

    /// From a syslog tag.
    init(tag: Cursor) {
        if tag.equals("corosync") {
            self = .corosync
        } else if tag.equals("corosync-qdevice") {
            self = .qdevice
        } else if tag.starts(with: "pacemaker") || tag.equals("crmd") || tag.equals("stonith-ng") || tag.equals("pengine")
            || tag.equals("attrd") || tag.equals("cib")
        {
            self = .pacemaker
        } else {
            self = tag.equals("sbd") ? .sbd : tag.equals("systemd") ? .systemd : tag.equals("kernel") ? .kernel : .other
        }
    }

    var isOfCluster: Bool { self == .corosync || self == .qdevice || self == .pacemaker || self == .sbd }
}

/// The parts of a line of text, in any of the formats of docs/logs.md#formats.
struct LogLine {
    var time: Timestamp
    /// Empty if the line names none.
    var host: Cursor
    var program: Program
    var message: Cursor

    init(time: Timestamp, host: Cursor, program: Program, message: Cursor) {
        (self.time, self.host, self.program, self.message) = (time, host, program, message)
    }

    init?(_ line: Cursor) {
        var rest = line
        var prefix = line.prefix(0)
        var isRFC5424 = false
        if rest.skip("<"), rest.number(limit: 3) != nil, rest.skip(">") { isRFC5424 = rest.skip("1 ") } else { rest = line }
        var stamp = Timestamp(&rest)
        // pdsh and clush put the host in front of each line.
        if stamp == nil, let length = line.prefix(66).offset(of: Self.prefixEnd) {
            (prefix, rest) = (line.prefix(length), line)
            rest.advance(length + Self.prefixEnd.count)
            stamp = Timestamp(&rest)
        }
        guard let time = stamp else { return nil }
        rest.skipSpaces()
        self.init(time: time, host: prefix, program: .other, message: rest)
        guard isRFC5424 ? readRFC5424() : readHeader() else { return nil }
    }

    private static let prefixEnd = Array(": ".utf8)

    /// `HOST PROGRAM PID MSGID [DATA] message`
    private mutating func readRFC5424() -> Bool {
        var fields: [Cursor] = []
        for _ in 0..<4 {
            fields.append(message.word())
            message.skipSpaces()
        }
        (host, program) = (fields[0], Program(tag: fields[1]))
        if !message.skip("-") { message = Pattern("[{}] {}").match(message)?[1] ?? message }
        return true
    }

    private mutating func readHeader() -> Bool {
        // libqb's files: `[PID] HOST corosync notice  [TOTEM ] message`, and `[PID] HOST crmd: notice: message` of Pacemaker 1.
        let hasLeadingPID = message.skip("[")
        if hasLeadingPID {
            guard message.number() != nil, message.skip("] ") else { return false }
        } else if Self.isLevel(message) {
            // Standard error of corosync and qdevice: `notice  [TOTEM ] message` and `error   message`.
            program = Self.subsystemOffset(in: message) == nil ? .qdevice : .corosync
            if program == .qdevice { _ = message.word() }
            return true
        }
        // syslog and journalctl: `HOST TAG[PID]: message`. Pacemaker 2 and 3: `HOST TAG   [PID] (function) level: message`.
        host = message.word()
        message.skipSpaces()
        program = Program(tag: message.word(until: "[:"))
        var rest = message
        rest.skipSpaces()
        let hasPID = rest.skip("[") && rest.number() != nil && rest.skip("]")
        if hasPID { message = rest }
        return (message.skip(":") || hasPID || hasLeadingPID) && !host.isEmpty && host.count <= 255
    }

    private static func isLevel(_ text: Cursor) -> Bool {
        text.starts(with: "notice  ") || text.starts(with: "info    ") || text.starts(with: "warning ") || text.starts(with: "error   ")
            || text.starts(with: "debug   ") || text.starts(with: "crit    ") || text.starts(with: "alert   ")
            || text.starts(with: "emerg   ") || text.starts(with: "trace   ")
    }

    /// Where corosync's `[TOTEM ] ` begins.
    static func subsystemOffset(in text: Cursor) -> Int? {
        var offset = 0
        while offset < 48, offset < text.count {
            if text[offset] == 0x5B, text[offset + 1] >= 0x41, text[offset + 1] <= 0x5A, text[offset + 7] == 0x5D { return offset }
            offset += 1
        }
        return nil
    }
}
