import Captures
import Dissection
import OutageLedger
import OutageViews
import WireFormat

/// Renders packets as a sequence diagram, with a column for each node and an arrow for each packet.
///
///       frame      seconds  node 1       node 2       node 3
///         311     1.199284    ├── join ─────┼────────────▶│     {1,2,3} failed {2}
public struct SequenceRenderer: PacketRenderer {
    /// The character set for drawing lines.
    public enum Characters: Sendable {
        case unicode, ascii
    }

    /// A packet that is buffered until the nodes are known.
    private struct Row {
        var frame: Int
        var time: Int64
        var relativeTime: Int64
        var source: IPAddress?
        var destination: IPAddress?
        var message: StaticString
        var isRepeated: Bool
        var detail: String
        var input: Int
        /// Whether a second capture has it.
        var isConfirmed = false
        var isLost = false
    }

    private let width: Int
    private let pen: Pen
    private var nodes = NodeDirectory()
    private var columns = SequenceColumns(limit: 0)
    private var columnWidth = 0
    private var waiting: [Row] = []
    private var hasBegun = false
    private var linesSinceHeadings = 0
    private var lastTime: Int64?
    private var isOf2005 = false
    /// With several captures, the packets that another one may still show.
    private var pending: ArraySlice<Row> = []
    /// The captures that have shown one packet between two addresses, and when each last had any.
    private var witnesses: [Set<IPAddress?>: Set<Int>] = [:]
    private var lastTimes: [Int: Int64] = [:]

    /// The number of packets that are buffered to determine the first columns.
    private static let lookAhead = 256
    /// The width of the frame number and the time.
    private static let placeWidth = 22
    private static let narrowestColumn = 9
    private static let widestColumn = 20
    /// The headings are repeated after this many lines.
    private static let linesBetweenHeadings = 50
    /// The shortest pause that gets a line of its own.
    private static let pause = 500 * Span.millisecond
    /// A packet that the other end has not recorded within this time is lost.
    private static let flight = 3 * Span.second
    private static let pendingLimit = 65_536

    /// A diagram that is `width` characters wide.
    public init(width: Int, characters: Characters) {
        self.width = max(width, Self.placeWidth + 2 * Self.narrowestColumn)
        pen = Pen(characters)
    }

    public var interest: Interest { CaptureAnalysis.interest }

    public mutating func append(_ packet: Dissection, to text: inout TextBuffer) {
        _ = nodes.process(packet, PacketKind(packet))
        if packet.dialect == .totem2005 { isOf2005 = true }
        lastTimes[packet.input] = packet.time
        // Hosts from non-cluster traffic would only use up the width.
        guard packet.dialect != nil || packet.content.kind == .icmp || packet.message.isOne(of: "encrypted") else {
            return
        }
        let row = Row(
            frame: packet.frame,
            time: packet.time,
            relativeTime: packet.relativeTime,
            source: packet.content.source,
            destination: packet.content.destination,
            message: packet.message,
            isRepeated: packet.facts.repetition != nil,
            detail: String(decoding: packet.detail.bytes, as: UTF8.self),
            input: packet.input
        )
        guard packet.isOfSeveralInputs else { return add(row, to: &text) }
        if let earlier = packet.earlierRecording {
            confirm(frame: earlier.frame, in: packet.input)
        } else {
            pending.append(row)
        }
        while let first = pending.first, packet.time - first.time > Self.flight || pending.count > Self.pendingLimit {
            settle(pending.removeFirst(), to: &text)
        }
    }

    private mutating func confirm(frame: Int, in input: Int) {
        var (low, high) = (pending.startIndex, pending.endIndex)
        while low < high {
            let middle = (low + high) / 2
            if pending[middle].frame < frame { low = middle + 1 } else { high = middle }
        }
        guard low < pending.endIndex, pending[low].frame == frame, pending[low].input != input else { return }
        pending[low].isConfirmed = true
        guard witnesses.count < Self.pendingLimit else { return }
        witnesses[[pending[low].source, pending[low].destination], default: []].formUnion([input, pending[low].input])
    }

    /// A packet is lost if the capture at the other end has shown others of these hosts, and was still recording.
    private mutating func settle(_ row: Row, to text: inout TextBuffer) {
        var row = row
        let others = witnesses[[row.source, row.destination]]?.subtracting([row.input]) ?? []
        let isForAll = row.destination.map { SequenceColumns.isGroupAddress($0, nodes) } ?? true
        // The copies of an ICMP error are not matched.
        row.isLost =
            !row.isConfirmed && !isForAll && "\(row.message)" != "icmp"
            && others.contains { lastTimes[$0] ?? 0 > row.time + Self.pause }
        add(row, to: &text)
    }

    private mutating func add(_ row: Row, to text: inout TextBuffer) {
        if hasBegun { return draw(row, to: &text) }
        waiting.append(row)
        if waiting.count >= Self.lookAhead { pause(to: &text) }
    }

    /// Draws the buffered packets.
    public mutating func pause(to text: inout TextBuffer) {
        guard !hasBegun, !waiting.isEmpty else { return }
        hasBegun = true
        _ = extendColumns(for: waiting)
        appendHeadings(to: &text)
        for row in waiting { draw(row, to: &text) }
        waiting = []
    }

    public mutating func end(to text: inout TextBuffer) {
        while let row = pending.popFirst() { settle(row, to: &text) }
        pause(to: &text)
    }

    // MARK: Columns

    /// Returns whether any column was added.
    private mutating func extendColumns(for rows: [Row]) -> Bool {
        let before = columns.count
        columns.limit = (width - Self.placeWidth) / Self.narrowestColumn
        columns.add(rows.map { ($0.source, $0.destination) }, nodes)
        guard columns.count != before else { return false }
        let room = width - Self.placeWidth
        // Two thirds for the arrows, as long as that is enough for them.
        columnWidth = min(Self.widestColumn, max(Self.narrowestColumn, room * 2 / 3 / max(1, columns.count)))
        return true
    }

    private mutating func appendHeadings(to text: inout TextBuffer) {
        linesSinceHeadings = 0
        let titles = columns.titles(Wording(dialect: isOf2005 ? .totem2005 : nil)).map { title in
            let short = title.count < columnWidth ? title : String(title.suffix(columnWidth - 1))
            let space = columnWidth - short.count
            return Pen.space(space / 2) + short + Pen.space(space - space / 2)
        }
        text.append(
            Self.trimmed(Self.flushRight("frame", 7) + Self.flushRight("seconds", 13) + "  " + titles.joined()) + "\n"
        )
    }

    /// `line` without the spaces at its end.
    private static func trimmed(_ line: String) -> String {
        String(line[..<(line.lastIndex { $0 != " " }.map(line.index(after:)) ?? line.startIndex)])
    }

    private static func flushRight(_ text: String, _ width: Int) -> String { Pen.space(width - text.count) + text }

    // MARK: Rows

    private mutating func draw(_ row: Row, to text: inout TextBuffer) {
        if extendColumns(for: [row]) || linesSinceHeadings >= Self.linesBetweenHeadings { appendHeadings(to: &text) }
        linesSinceHeadings += 1
        if let lastTime, row.time - lastTime >= Self.pause {
            text.append(
                Pen.space(Self.placeWidth - 2) + "  " + pen.text("⋮ \(Wording.duration(row.time - lastTime)) later")
                    + "\n"
            )
        }
        lastTime = row.time
        let seconds = Wording.microseconds(row.relativeTime)
        let place = Self.flushRight("\(row.frame)", 7) + Self.flushRight(seconds, 13) + "  "
        let (arrow, isFull) = arrow(for: row)
        // The message's name goes on the arrow if it fits.
        var caption = pen.text((row.isLost ? "lost: " : "") + (isFull ? row.detail : "\(row.message) \(row.detail)"))
        let rest = width - max(Self.placeWidth, place.count) - arrow.count - 1
        if caption.count > rest {
            let ellipsis = pen.text("…")
            caption = rest < ellipsis.count ? "" : caption.prefix(rest - ellipsis.count) + ellipsis
        }
        text.append(Self.trimmed(place + arrow + " " + caption) + "\n")
    }

    /// The lifelines of all nodes with the arrow of a packet, and whether the arrow is labelled with its name.
    private func arrow(for row: Row) -> (String, Bool) {
        var cells = [Character](repeating: " ", count: columns.count * columnWidth)
        func center(_ column: Int) -> Int { column * columnWidth + columnWidth / 2 }
        for column in 0..<columns.count { cells[center(column)] = pen.life }
        guard let from = columns.place(of: row.source) else { return (String(cells), false) }
        let to = columns.place(of: row.destination)
        // A destination without a column is either multicast or broadcast, or beyond the column limit.
        let isForAll = row.destination.map { SequenceColumns.isGroupAddress($0, nodes) } ?? true
        guard to != nil || isForAll else { return (String(cells), false) }
        let left = center(isForAll ? 0 : min(from, to ?? from))
        let right = center(isForAll ? columns.count - 1 : max(from, to ?? from))
        guard left < right else {
            cells[center(from)] = pen.sender
            return (String(cells), false)
        }
        for place in left...right where cells[place] != pen.life {
            cells[place] = row.isRepeated ? pen.dashed : pen.line
        }
        for column in 0..<columns.count where (left + 1..<right).contains(center(column)) {
            cells[center(column)] = pen.crossing
        }
        if isForAll || to.map({ $0 < from }) == true { cells[left] = row.isLost ? pen.lost : pen.leftHead }
        if isForAll || to.map({ $0 > from }) == true { cells[right] = row.isLost ? pen.lost : pen.rightHead }
        cells[center(from)] = pen.sender
        // The name goes next to the sender, so that it hides no other lifeline if possible.
        let name = " \(row.message) "
        let toRight = isForAll ? from < columns.count - 1 : (to ?? from) > from
        let room = columnWidth - 3
        guard name.count <= room else { return (String(cells), false) }
        let start = toRight ? center(from) + 2 : center(from) - 1 - name.count
        for (index, character) in name.enumerated() { cells[start + index] = character }
        return (String(cells), true)
    }
}

/// The characters that a diagram is drawn with.
private struct Pen {
    let isUnicode: Bool
    let life, line, dashed, crossing, sender, leftHead, rightHead, lost: Character

    init(_ characters: SequenceRenderer.Characters) {
        isUnicode = characters == .unicode
        lost = isUnicode ? "✕" : "x"
        (life, line, dashed, crossing) = isUnicode ? ("│", "─", "╌", "┼") : ("|", "-", ".", "+")
        (sender, leftHead, rightHead) = isUnicode ? ("●", "◀", "▶") : ("o", "<", ">")
    }

    /// `text` as the terminal can show it.
    func text(_ text: String) -> String {
        if isUnicode { return text }
        return text.reduce(into: "") { result, character in
            switch character {
            case "→": result += "->"
            case "…": result += "..."
            case "⋮": result += ":"
            default: result += character.isASCII ? String(character) : "?"
            }
        }
    }

    static func space(_ count: Int) -> String { String(repeating: " ", count: max(0, count)) }
}
