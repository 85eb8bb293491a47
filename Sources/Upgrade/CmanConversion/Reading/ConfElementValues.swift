import Configuration

extension ConfElement {
    /// A flag that rgmanager reads as a number, so that `yes` turns it off.
    @discardableResult
    func takeNumericFlag(_ attribute: String, log: ConversionLog) -> Bool? {
        guard let text = take(attribute) else { return nil }
        let isOn = RgmanagerValue.number(text) != 0
        if !isOn, RgmanagerValue.isOn(text.lowercased()) {
            log.note(
                .task,
                line,
                "rgmanager reads \(attribute)=\"\(text)\" as 0, so it stays off; write 1 to turn it on"
            )
        }
        return isOn
    }

    /// A time in seconds; nil if it is missing or 0.
    func takeSeconds(_ attribute: String, log: ConversionLog) -> Int? {
        guard let text = take(attribute) else { return nil }
        guard let seconds = RgmanagerValue.seconds(text) else {
            log.refuse(line, "\(attribute) of <\(name)> is not a time", remedy: "write a number of seconds")
            return nil
        }
        return seconds > 0 ? seconds : nil
    }
}
