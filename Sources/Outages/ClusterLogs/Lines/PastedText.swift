/// Undoes what mail programs, web pages and terminals do to the lines of a log.
enum PastedText {
    /// Mail programs wrap lines at some column between these.
    static let wrapColumns = 64...80

    private static let escape: UInt8 = 0x1B
    private static let noBreakSpace: (lead: UInt8, trail: UInt8) = (0xC2, 0xA0)

    private static let markdownBracket = Array("\\]".utf8)

    /// The line without colours, no-break spaces and Markdown's escapes; nil if it has none.
    static func plain(_ line: Cursor) -> [UInt8]? {
        let isMarkdown =
            line.contains(markdownBracket[0]) && line.offset(of: markdownBracket) != nil && !line.starts(with: "{")
        guard isMarkdown || line.contains(escape) || line.contains(noBreakSpace.lead) else { return nil }
        var result: [UInt8] = []
        var rest = line
        while !rest.isEmpty {
            if rest[0] == escape, rest[1] == UInt8(ascii: "[") {
                rest.advance(2)
                // The parameters of a control sequence come before "@", and its last byte does not.
                while !rest.isEmpty, rest[0] < UInt8(ascii: "@") { rest.advance(1) }
            } else if rest[0] == noBreakSpace.lead, rest[1] == noBreakSpace.trail {
                result.append(0x20)
                rest.advance(1)
            } else if !isMarkdown || !["\\[", "\\]", "\\_", "\\*"].contains(where: rest.starts) {
                result.append(rest[0])
            }
            rest.advance(1)
        }
        return result
    }

    /// The text of `line`, which has no time, if it continues a line of `width` bytes that was wrapped.
    static func continuation(_ line: Cursor, after width: Int) -> Cursor? {
        var text = line
        while text.skip(">") || text.skip(" ") {}
        var rest = text
        let isOwnLine =
            ["-- ", "{", "#", "corosync: ", "...", "```"].contains(where: text.starts) || LogLine.isLevel(text)
        let wouldHaveFitted = width + 1 + rest.word().count <= wrapColumns.lowerBound
        let wasWrapped = !wouldHaveFitted && width <= wrapColumns.upperBound
        guard wasWrapped, !text.isEmpty, !isOwnLine else { return nil }
        return text
    }
}
