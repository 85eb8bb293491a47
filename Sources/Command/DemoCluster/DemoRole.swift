/// A process of the bridge's demonstration, which starts its own executable for each.
package enum DemoRole {
    case node(configuration: String)
    case bridge(configuration: String)
    case decoder(capture: String)
    case crossingCheck(capture: String, key: String?)

    /// The inverse of `arguments`, for an executable without the parser of `ringbridge`.
    package init?(arguments: [String]) {
        guard let file = arguments.last else { return nil }
        let key = arguments.drop { $0 != "--key" }.dropFirst().first
        let roles: [Self] = [
            .node(configuration: file), .bridge(configuration: file), .decoder(capture: file),
            .crossingCheck(capture: file, key: key),
        ]
        guard let role = roles.first(where: { $0.arguments == arguments }) else { return nil }
        self = role
    }

    /// The command line of `ringbridge`.
    var arguments: [String] {
        switch self {
        case .node(let file): ["node", "--without-checkpoints", "--config", file]
        case .bridge(let file): ["bridge", "--until-input-ends", "--config", file]
        case .decoder(let file): ["decode", "-T", "ndjson", file]
        case .crossingCheck(let file, nil): ["decode", "-z", "crossing", file]
        case .crossingCheck(let file, let key?): ["decode", "-z", "crossing", "--key", key, file]
        }
    }
}
