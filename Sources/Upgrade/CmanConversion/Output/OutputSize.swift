import Configuration

/// Enforces `ConversionLimits.outputBytes`. References repeat their targets, so a small file can ask for any amount.
/// The size is therefore also estimated before each of the costly steps.
enum OutputSize {
    /// cib.xml and the pcs commands.
    private static let copies = 2
    /// The least that XML adds to a parameter or a constraint, spread over the copies.
    private static let markup = 16

    static func check(_ services: [RgmanagerService], log: ConversionLog) throws(ConfigurationError) {
        var bytes = 0
        for service in services {
            for resource in service.resources {
                // A site's own agent also gets the parameters of its parent.
                let heirs = resource.type == .service ? 0 : resource.children.count(where: { $0.type == nil })
                bytes += (1 + heirs) * size(of: resource.source.definition.attributes)
                try check(bytes: copies * bytes, log: log)
            }
        }
    }

    static func check(_ cib: PacemakerConfiguration, log: ConversionLog) throws(ConfigurationError) {
        var primitives: [PacemakerConfiguration.Primitive] = cib.fenceDevices + cib.primitives
        for group in cib.groups { primitives += group.members }
        for clone in cib.clones { primitives += clone.members }
        var bytes = 0
        for primitive in primitives { bytes += primitive.agent.type.utf8.count + size(of: primitive.parameters) }
        for constraint in cib.constraints { bytes += constraint.id.utf8.count + markup }
        try check(bytes: copies * bytes, log: log)
    }

    static func check(bytes: Int, log: ConversionLog) throws(ConfigurationError) {
        guard bytes > ConversionLimits.outputBytes else { return }
        let problem = "would convert to more than \(ConversionLimits.outputBytes >> 20) MiB"
        log.refuse(nil, problem, remedy: "remove what the cluster does not use")
        try log.throwRefusals()
    }

    private static func size(of attributes: [String: String]) -> Int {
        var bytes = 0
        for (key, value) in attributes where !value.isEmpty { bytes += key.utf8.count + value.utf8.count + markup }
        return bytes
    }
}
