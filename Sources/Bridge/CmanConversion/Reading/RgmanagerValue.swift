import Glibc

/// Reads attribute values as rgmanager and its agents do.
enum RgmanagerValue {
    private static let secondsPerUnit: [Character: Int] = [
        "s": 1, "m": 60, "h": 3600, "d": 86_400, "w": 604_800, "y": 31_536_000,
    ]

    /// The leading number, or 0.
    static func number(_ text: String?) -> Int { text.map { Int(atoi($0)) } ?? 0 }

    /// A flag of an agent.
    static func isOn(_ text: String?) -> Bool { ["1", "yes", "on", "true"].contains(text) }

    /// The seconds of a time such as `90` or `1h30m`; nil if it is malformed.
    static func seconds(_ text: String) -> Int? {
        var rest = Substring(text.lowercased())
        var total = 0
        while !rest.isEmpty {
            let digits = rest.prefix(while: \.isNumber)
            rest = rest[digits.endIndex...]
            guard let count = Int32(digits), let unit = secondsPerUnit[rest.popFirst() ?? "s"] else { return nil }
            total += Int(count) * unit
            guard total <= Int32.max else { return nil }
        }
        return total
    }
}

extension ConfElement {
    /// A flag that rgmanager reads as a number, so that `yes` turns it off.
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
