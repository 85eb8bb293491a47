import Dissection

/// Compares the decoder's summary lines with the stored ones.
struct SummaryCheck {
    private let expected: [Substring]
    private let hasSummary: Bool
    private var lines = 0
    private var difference: String?
    private var text = TextBuffer()

    /// A comparison with the text `summary`; nil compares nothing.
    init(_ summary: String?) {
        expected = summary?.split(separator: "\n") ?? []
        hasSummary = summary != nil
    }

    mutating func record(_ packet: Dissection) {
        guard hasSummary, difference == nil else { return }
        text.removeAll()
        TextRenderer().append(packet, to: &text)
        let line = String(decoding: text.bytes.dropLast(), as: UTF8.self)
        if lines >= expected.count {
            difference = "line \(lines + 1) is «\(line)», and should not be there"
        } else if expected[lines] != line {
            difference = "line \(lines + 1) is «\(line)», not «\(expected[lines])»"
        }
        lines += 1
    }

    /// Every line is unchanged.
    var outcome: CheckOutcome {
        guard hasSummary else { return .skipped("the fixture has no summary") }
        if let difference { return .failed(difference) }
        if lines < expected.count { return .failed("line \(lines + 1) «\(expected[lines])» is missing") }
        return .passed("\(lines) lines")
    }
}
