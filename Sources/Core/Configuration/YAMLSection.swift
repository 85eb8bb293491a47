import EngineKit
import LinuxRuntime
import Reporting
import WireFormat
import YAMLReading

/// A mapping in one of the daemons' configuration files.
package typealias YAMLSection = YAMLMapping<ConfigurationError>

extension ConfigurationError: YAMLFailure {}

extension YAMLMapping<ConfigurationError> {
    /// Reads the text of a file whose outermost node is a mapping.
    package init(text: String, file: String) throws(ConfigurationError) {
        try Self.refuseWhatIsNotMeantAsYAML(text, file: file)
        let remedy = "see \(Documentation.path("docs/reference/configuration.md")) for the keys"
        try self.init(parsing: text, file: file, acceptsEmptyText: false, remedy: remedy)
    }

    /// Names the real cause where the YAML parser would report something obscure.
    private static func refuseWhatIsNotMeantAsYAML(_ text: String, file: String) throws(ConfigurationError) {
        if CorosyncSection.isCorosyncConf(text) {
            throw ConfigurationError(
                ConfigurationPlace(file: file),
                "is a corosync.conf, but the bridge needs its own bridge.yaml",
                remedy:
                    """
                    pass a bridge.yaml that names this file as totem.corosyncConf; for an upgrade with the relay, \
                    use --old and --new
                    """
            )
        }
        for (index, line) in CorosyncSection.lines(of: text).enumerated() {
            let code = line.prefix { $0 != "#" }
            guard code.prefix(while: \.isWhitespace).contains("\u{A0}") || code.contains(":\u{A0}") else { continue }
            let place = ConfigurationPlace(file: file, line: index + 1)
            throw ConfigurationError(
                place,
                "has a non-breaking space, which YAML treats as a letter",
                remedy: "replace it with a plain space"
            )
        }
    }

    /// The file that a required key names. Of a list of paths, it is the first that exists.
    package func requiredFile(_ key: String, from directory: String) throws(ConfigurationError) -> String {
        guard isList(key), let names = try texts(key), !names.isEmpty, !names.contains("") else {
            return FilePaths.resolve(try requiredText(key), from: directory)
        }
        let paths = names.map { FilePaths.resolve($0, from: directory) }
        guard let path = paths.first(where: { !FilePaths.isAbsent($0) }) else {
            throw error(
                "there is no file \(paths.joined(separator: " or "))",
                key: key,
                remedy: "copy the file to this host, or correct the path"
            )
        }
        return path
    }

    /// The IP address of `key`; nil if it is absent.
    package func address(_ key: String) throws(ConfigurationError) -> IPAddress? {
        guard let text = try text(key) else { return nil }
        guard let address = IPAddress(text) else {
            throw error("\(text) is not an IP address", key: key, remedy: "use a numeric address")
        }
        return address
    }

    /// The duration of `key`, in milliseconds or with the unit s or ms; nil if it is absent.
    package func interval(_ key: String) throws(ConfigurationError) -> Interval? {
        guard let text = try text(key) else { return nil }
        let digits = text.prefix { $0.isNumber }
        let unit = text.dropFirst(digits.count).trimmingPrefix { $0 == " " }
        guard let number = Int64(digits), number <= 86_400_000, number > 0, ["", "ms", "s"].contains(unit) else {
            throw error(
                "\(text) is not a duration",
                key: key,
                remedy: "write milliseconds, or a unit: 500, 500 ms, 5 s"
            )
        }
        return unit == "s" ? .seconds(number) : .milliseconds(number)
    }

    /// Which packets are captured; nil if the key is absent.
    package func captureDirection() throws(ConfigurationError) -> CaptureDirection? {
        guard let text = try text("captureDirection") else { return nil }
        guard let direction = CaptureDirection(rawValue: text) else {
            throw ConfigurationError(
                place(of: "captureDirection"),
                "captureDirection: \(text) is unknown",
                remedy: "write all or sent"
            )
        }
        return direction
    }
}
