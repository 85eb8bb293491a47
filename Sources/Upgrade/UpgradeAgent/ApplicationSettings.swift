/// The settings of one postgresql.conf, without the files that it includes.
public struct PostgresSettings {
    static let usualPort = "5432"

    private var values: [String: String] = [:]

    public init(_ text: String) {
        for line in text.split(whereSeparator: \.isNewline) {
            let content = line.drop(while: \.isWhitespace)
            let name = content.prefix { $0.isLetter || $0.isNumber || $0 == "_" }
            let rest = content[name.endIndex...].drop { $0.isWhitespace || $0 == "=" }
            let value =
                rest.hasPrefix("'")
                ? rest.dropFirst().prefix { $0 != "'" } : rest.prefix { !$0.isWhitespace && $0 != "#" }
            if !name.isEmpty { values[name.lowercased()] = String(value) }
        }
    }

    subscript(name: String) -> String? { values[name] }
}

/// The directives of one file of Apache's configuration that say what it serves.
public struct ApacheDirectives {
    private(set) var includes: [String] = []
    private(set) var documentRoots: [String] = []
    private(set) var serverRoot: String?

    public init(_ text: String) {
        for line in text.split(whereSeparator: \.isNewline) {
            let words = line.split(whereSeparator: \.isWhitespace)
            guard words.count > 1 else { continue }
            let value = String(words[1].filter { $0 != "\"" })
            switch words[0].lowercased() {
            case "include", "includeoptional": includes.append(value)
            case "documentroot": documentRoots.append(value)
            case "serverroot": serverRoot = value
            default: break
            }
        }
    }
}
