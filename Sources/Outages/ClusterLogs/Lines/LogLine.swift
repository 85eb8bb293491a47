/// The program that wrote a line. Only these programs are trusted, because anyone can make sshd log arbitrary text.
enum Program {
    case corosync, qdevice, pacemaker, sbd, systemd, kernel, watchdog, cman, ringbridge, other
    /// dpkg, dnf, yum or zypper.
    case packages
    /// The cluster file system of Proxmox VE. No rule reads its lines.
    case pmxcfs
    /// A resource agent, whose tag is `AGENT(RESOURCE)`.
    case agent(tag: Cursor)

    /// Pacemaker 1's daemons, and the tools that log what they were asked to do.
    private static let pacemakerTags: [StaticString] = [
        "crmd", "stonith-ng", "stonithd", "pengine", "attrd", "cib", "lrmd", "crm_resource",
    ]

    private static let cmanTags: [StaticString] = [
        "fenced", "qdiskd", "rgmanager", "clurgmgrd", "ccsd", "groupd", "fence_node",
    ]

    /// From a syslog tag.
    init(tag: Cursor) {
        self =
            if tag.equals("corosync") || tag.equals("openais") {
                .corosync
            } else if tag.starts(with: "pacemaker") || Self.pacemakerTags.contains(where: tag.equals) {
                .pacemaker
            } else if tag.equals("kernel") {
                .kernel
            } else if tag.equals("systemd") || tag.equals("systemd-logind") {
                .systemd
            } else if tag.equals("corosync-qdevice") {
                .qdevice
            } else if tag.equals("sbd") {
                .sbd
            } else if tag.equals("watchdog") || tag.equals("watchdog-mux") {
                .watchdog
            } else if Self.cmanTags.contains(where: tag.equals) {
                .cman
            } else if tag.starts(with: "ringbridge") {
                .ringbridge
            } else if tag.equals("pmxcfs") {
                .pmxcfs
            } else if tag[tag.count - 1] == UInt8(ascii: ")"), !tag.starts(with: "(") {
                .agent(tag: tag)
            } else {
                .other
            }
    }

    var source: LineCounts.Source {
        switch self {
        case .corosync, .qdevice: .corosync
        case .pacemaker, .agent: .pacemaker
        case .sbd, .watchdog: .watchdog
        case .systemd, .kernel: .system
        case .cman: .cman
        case .ringbridge: .ringbridge
        case .packages, .pmxcfs, .other: .other
        }
    }

    var isOfCluster: Bool {
        switch self {
        case .corosync, .qdevice, .pacemaker, .sbd, .cman, .ringbridge: true
        default: false
        }
    }

    var origin: QuotedLine.Origin {
        switch self {
        case .kernel, .agent: .host
        default: isOfCluster ? .cluster : .other
        }
    }
}

/// The parts of a line of text, in any of the formats of docs/analysis/logs.md#formats.
struct LogLine {
    var time: Timestamp
    /// Empty if the line names none.
    var host: Cursor
    var program: Program
    var message: Cursor
    /// The line from the name of its program on.
    var text: Cursor
    /// Whether the line is in a format that has a host name, but lacks it.
    var omitsHost = false
    private(set) var hasPID = false

    init(time: Timestamp, host: Cursor, program: Program, message: Cursor) {
        self.time = time
        self.host = host
        self.program = program
        self.message = message
        text = message
    }

    /// The timestamp may follow a prefix added by quoting, line numbering, `grep`, pdsh or an editor.
    init?(_ line: Cursor) {
        var rest = line
        var isRFC5424 = false
        var stamp: Timestamp?
        var offset = 0
        while stamp == nil, offset < min(line.count, Self.longestPrefix) {
            defer { offset += 1 }
            guard offset == 0 || Self.isWordByte(line[offset]) && !Self.isWordByte(line[offset - 1]) else { continue }
            rest = line
            rest.advance(offset)
            // `<PRIORITY>1 TIME`
            isRFC5424 = line[offset - 3] == UInt8(ascii: ">") && line[offset - 2] == UInt8(ascii: "1")
            stamp = Timestamp(&rest)
        }
        guard let time = stamp else { return nil }
        rest.skipSpaces()
        self.init(time: time, host: Self.host(inPrefix: line.prefix(offset - 1)), program: .other, message: rest)
        if offset > 1, readTag(beforeTimeIn: line, prefix: offset - 1) { return }
        guard isRFC5424 ? readRFC5424() : readHeader() else { return nil }
    }

    private static let managerTags: [StaticString] = ["pacemaker-controld", "crmd", "rgmanager", "clurgmgrd"]

    /// Whether the daemon wrote it that logs the operations on its node's resources.
    var isOfResourceManager: Bool { program.isOfCluster && Self.managerTags.contains(where: text.starts) }

    /// No rule reads the lines of these daemons, but they belong to the cluster.
    private static let storageTags: [StaticString] = ["dlm_controld", "gfs_controld", "clvmd", "cmirrord", "lvmlockd"]

    var origin: QuotedLine.Origin { Self.storageTags.contains(where: text.starts) ? .cluster : program.origin }

    /// Agents write `TAG[PID]: TIME message` into the daemons' files, as all of Heartbeat did.
    private mutating func readTag(beforeTimeIn line: Cursor, prefix: Int) -> Bool {
        var start = line
        while start.skip(">") || start.skip(" ") {}
        var rest = start
        let tag = rest.word(until: "[")
        guard !tag.isEmpty, rest.skip("["), rest.number() != nil, rest.skip("]:") else { return false }
        rest.skipSpaces()
        guard line.distance(to: rest) == prefix else { return false }
        program = Program(tag: tag)
        text = start
        host = line.prefix(0)
        omitsHost = true
        return true
    }

    var isOfCluster: Bool {
        program.isOfCluster || program.source == .pacemaker
            || program.source == .system && message.starts(with: " CMAN: ")
    }

    /// Enough for a path and a line number from `grep -rn`.
    private static let longestPrefix = 256

    private static func isWordByte(_ byte: UInt8) -> Bool {
        (byte | 0x20) &- UInt8(ascii: "a") < 26 || byte &- UInt8(ascii: "0") < 10
    }

    /// pdsh and clush prefix each line with `HOST: `. A numeric prefix is a line number, and a path comes from `grep`.
    private static func host(inPrefix prefix: Cursor) -> Cursor {
        var rest = prefix
        if rest.skip("node "), rest.number() != nil, rest.equals(": ") { return prefix.prefix(prefix.count - 2) }
        rest = prefix
        let name = rest.word(until: ":/>")
        var digits = name
        _ = digits.number()
        return rest.equals(": ") && !digits.isEmpty ? name : prefix.prefix(0)
    }

    private static let structuredData: Pattern = "[{}] {}"

    /// `HOST PROGRAM PID MSGID [DATA] message`
    private mutating func readRFC5424() -> Bool {
        var fields: [Cursor] = []
        for _ in 0..<4 {
            fields.append(message.word())
            message.skipSpaces()
        }
        host = fields[0]
        program = Program(tag: fields[1])
        text.advance(text.distance(to: fields[1]))
        if !message.skip("-") { message = Self.structuredData.match(message)?[1] ?? message }
        return true
    }

    mutating func readHeader() -> Bool {
        if isOfPackageManager {
            program = .packages
            return true
        }
        // Posts often keep only the time and `[TOTEM ] message`.
        if message.starts(with: "["), Self.ringSubsystems.contains(where: message.starts) {
            program = .corosync
            return true
        }
        // `dmesg -T` has the year after the time: `[Sat Dec 26 14:19:41 2026] message`.
        var afterYear = message
        if afterYear.number(minimum: 4, limit: 4) != nil, afterYear.skip("] ") {
            program = .kernel
            message = afterYear
            text = afterYear
            return true
        }
        // libqb's files: `[PID] HOST corosync notice  [TOTEM ] message`, and `[PID] HOST crmd: notice: message` of
        // Pacemaker 1.
        let hasLeadingPID = message.skip("[")
        if hasLeadingPID {
            guard message.number() != nil, message.skip("] ") else { return false }
        } else if Self.isLevel(message) {
            // Standard error of corosync and qdevice: `notice  [TOTEM ] message` and `error   message`.
            let isCorosync = Self.subsystem(in: message) != nil
            program = isCorosync ? .corosync : .qdevice
            return true
        }
        // People remove host names, and agents write none into Pacemaker's file.
        var ahead = message
        let tag = ahead.word(until: "[:")
        let first = Program(tag: tag)
        // The address of a host can have colons too.
        omitsHost = ahead.starts(with: "[") || ahead.starts(with: first.source == .other ? ": " : ":")
        // The files in RHEL 6's /var/log/cluster: `corosync [TOTEM ] message` and `fenced message`.
        if !omitsHost, first.source == .cman || first.source == .corosync && ahead.starts(with: " [") {
            program = first
            message = ahead
            return true
        }
        // syslog and journalctl: `HOST TAG[PID]: message`. Pacemaker 2 and 3: `HOST TAG   [PID] (function) level:
        // message`.
        if !omitsHost { host = message.word() }
        message.skipSpaces()
        // Some templates of rsyslog put `<daemon.err>` here.
        if message.starts(with: "<") {
            _ = message.word()
            message.skipSpaces()
        }
        text = message
        program = Program(tag: message.word(until: "[:"))
        var rest = message
        rest.skipSpaces()
        hasPID = rest.skip("[") && rest.number() != nil && rest.skip("]")
        if hasPID { message = rest }
        // Some templates of rsyslog put the level before the colon: `HOST TAG notice: message`.
        if !hasPID, !hasLeadingPID, program.isOfCluster, Self.syslogLevels.contains(where: rest.word(until: ":").equals)
        {
            message = rest
        }
        let hasColon = message.skip(":")
        // `corosync:amd64` is a package.
        if hasColon, !hasPID, program.isOfCluster, Self.isWordByte(message[0]) { return false }
        // Early Pacemaker 1.1, and rgmanager's agents: `TAG: [PID]: message`.
        rest = message
        if rest.skip(" ["), rest.number() != nil, rest.skip("]:") { message = rest }
        let hasValidHost = (omitsHost || !host.isEmpty) && host.count <= 255
        return (hasColon || hasPID || hasLeadingPID) && hasValidHost
    }

    private static let ringSubsystems: [StaticString] = [
        "[TOTEM", "[KNET", "[QUORUM]", "[VOTEQ", "[MAIN  ]", "[MAIN ]", "[SERV ", "[CMAN ", "[CLM ", "[CMAP ", "[CFG ",
    ]

    static func hasKnownSubsystem(_ text: Cursor) -> Bool {
        guard let subsystem = subsystem(in: text) else { return false }
        var rest = text
        rest.advance(subsystem.lowerBound)
        return ringSubsystems.contains(where: rest.starts)
    }

    private static let syslogLevels: [StaticString] = ["debug", "info", "notice", "warning", "err", "crit"]

    private static let dpkgActions: [StaticString] = [
        "status ", "configure ", "install ", "upgrade ", "remove ", "purge ", "trigproc ", "startup ",
    ]

    /// Their lines have an action where syslog has the host.
    private var isOfPackageManager: Bool {
        message.starts(with: "|") || message.starts(with: "SUBDEBUG ") || message.starts(with: "Updated: ")
            || time.hasYear && time.offset == nil && Self.dpkgActions.contains(where: message.starts)
    }

    private static let levels: [StaticString] = [
        "notice ", "info ", "warning ", "error ", "debug ", "crit ", "alert ", "emerg ", "trace ", "critical ",
    ]

    static func isLevel(_ text: Cursor) -> Bool { levels.contains(where: text.starts) }

    /// Where corosync's `[TOTEM ]` is. It is padded to six characters, unless a web page has collapsed the spaces.
    static func subsystem(in text: Cursor) -> Range<Int>? {
        for start in 0..<min(48, text.count) where text[start] == UInt8(ascii: "[") {
            var end = start + 1
            while text[end] >= UInt8(ascii: "A"), text[end] <= UInt8(ascii: "Z") { end += 1 }
            guard end > start + 2 else { continue }
            while text[end] == 0x20 { end += 1 }
            if text[end] == UInt8(ascii: "]"), end <= start + 7 { return start..<end + 1 }
        }
        return nil
    }
}
