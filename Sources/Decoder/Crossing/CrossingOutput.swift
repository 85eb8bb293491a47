import Dissection
import Reporting

/// Runs the check of `-z crossing`, and writes its results as they are decided.
package final class CrossingOutput {
    /// The words after `crossing,`.
    package enum Option: String, CaseIterable {
        /// Also lists the messages that need no attention.
        case all
        case json
    }

    private let check: CrossingCheck
    private let options: Set<Option>
    private var decided: [Passage] = []

    package init(options: Set<Option>, bridge: BridgeDescription, clockOffsets: [Int64?] = []) {
        self.options = options
        check = CrossingCheck(bridge, clockOffsets: clockOffsets)
        check.onPassage = { [unowned self] in decided.append($0) }
    }

    package var verdict: CrossingSummary.Verdict { check.summary.verdict }

    package func process(_ packet: Dissection, to text: inout TextBuffer) {
        check.process(packet)
        if !decided.isEmpty { write(to: &text) }
    }

    package func end(to text: inout TextBuffer) throws {
        check.finish()
        write(to: &text)
        if options.contains(.json) { return text.append(try JSON.line(check.summary)) }
        text.append("\n" + check.summary.lines.joined(separator: "\n") + "\n")
    }

    private func write(to text: inout TextBuffer) {
        let isJSON = options.contains(.json)
        let listsAll = isJSON || options.contains(.all)
        for passage in decided
        where listsAll || !passage.subject.isMessage || passage.outcome.isFault || passage.outcome == .lostInGap {
            if isJSON { passage.appendJSON(to: &text) } else { passage.appendText(to: &text) }
            text.append("\n")
        }
        decided.removeAll(keepingCapacity: true)
    }
}
