import Reporting
import YAMLReading

/// A mapping in one of the library's YAML files.
package typealias YAMLFile = YAMLMapping<FixtureError>

extension FixtureError: YAMLFailure {
    package init(_ place: ConfigurationPlace, _ problem: String, remedy: String) {
        self.init(place.description, "\(problem); \(remedy)".visible)
    }
}

extension YAMLMapping<FixtureError> {
    /// Reads a file whose outermost node is a mapping.
    package init(text: String, path: String) throws(FixtureError) {
        try self.init(parsing: text, file: path, acceptsEmptyText: true, remedy: "write lines such as `key: value`")
    }

    func seconds(_ key: String) throws(FixtureError) -> Double? {
        guard let text = try text(key) else { return nil }
        guard let seconds = Double(text), seconds.isFinite else {
            throw error("\(text) is not a time", key: key, remedy: "write a number of seconds")
        }
        return seconds
    }

    func requiredSeconds(_ key: String) throws(FixtureError) -> Double { try required(seconds(key), key) }
}
