/// Metrics in the Prometheus text format, version 0.0.4.
struct MetricsText {
    enum Kind: String {
        case gauge
        /// Only increases, and resets when the process restarts.
        case counter
    }

    typealias Labels = KeyValuePairs<String, String>

    private(set) var text = ""

    /// Adds a metric with a line for each of `samples`.
    mutating func add<Number: CustomStringConvertible>(
        _ name: String,
        _ kind: Kind,
        _ help: String,
        _ samples: [(Labels, Number)]
    ) {
        describe(name, kind.rawValue, help)
        for (labels, value) in samples { line(name, labels, value) }
    }

    /// Adds a metric without labels.
    mutating func add(_ name: String, _ kind: Kind, _ help: String, value: some CustomStringConvertible) {
        describe(name, kind.rawValue, help)
        line(name, [:], value)
    }

    /// Adds a gauge that is 1 or 0.
    mutating func add(_ name: String, _ help: String, _ isSet: Bool) { add(name, .gauge, help, value: isSet ? 1 : 0) }

    /// Adds a histogram. `counts` has one more element than `limits`, for the unbounded bucket.
    mutating func add(_ name: String, _ help: String, limits: [Double], counts: [UInt64], sum: Double) {
        describe(name, "histogram", help)
        var total: UInt64 = 0
        for (limit, count) in zip(limits.map { "\($0)" } + ["+Inf"], counts) {
            total &+= count
            line(name + "_bucket", ["le": limit], total)
        }
        line(name + "_sum", [:], sum)
        line(name + "_count", [:], total)
    }

    private mutating func describe(_ name: String, _ kind: String, _ help: String) {
        text += "# HELP \(name) \(help)\n# TYPE \(name) \(kind)\n"
    }

    private mutating func line(_ name: String, _ labels: Labels, _ value: some CustomStringConvertible) {
        let pairs = labels.map { "\($0.key)=\"\(Self.escaped($0.value))\"" }.joined(separator: ",")
        text += "\(name)\(pairs.isEmpty ? "" : "{\(pairs)}") \(value)\n"
    }

    /// Escapes a label value: names come from files and from the network.
    private static func escaped(_ text: String) -> String {
        var result = ""
        for scalar in text.unicodeScalars {
            switch scalar {
            case "\\": result += "\\\\"
            case "\"": result += "\\\""
            case "\n": result += "\\n"
            default: result.unicodeScalars.append(scalar)
            }
        }
        return result
    }
}
