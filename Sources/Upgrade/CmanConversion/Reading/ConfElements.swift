import Configuration

/// The `ConfElement` of each element of a file.
struct ConfElements {
    /// By `SourceElement.index`.
    private var all: [ConfElement] = []
    private var nodeCount = 0

    /// Throws if the file exceeds a limit of the conversion.
    init(_ root: SourceElement, log: ConversionLog) throws(ConfigurationError) {
        _ = try add(root, depth: 1, log: log)
    }

    var root: ConfElement { all[0] }

    subscript(source: SourceElement) -> ConfElement { all[source.index] }

    private mutating func add(_ source: SourceElement, depth: Int, log: ConversionLog) throws(ConfigurationError)
        -> ConfElement
    {
        let element = ConfElement(source)
        all.append(element)
        if source.name == "clusternode" { nodeCount += 1 }
        let size = source.attributes.reduce(0) { $0 + $1.key.utf8.count + $1.value.utf8.count }
        let limits = [
            (all.count, ConversionLimits.elements, "elements"),
            (nodeCount, ConversionLimits.nodes, "nodes"),
            (depth, ConversionLimits.depth, "levels of nested elements"),
            (size, ConversionLimits.attributeBytes, "bytes of attributes in one element"),
        ]
        if let (_, limit, subject) = limits.first(where: { $0.0 > $0.1 }) {
            log.refuse(source.line, "has more than \(limit) \(subject)", remedy: "remove what the cluster does not use")
            try log.throwRefusals()
        }
        for child in source.children { element.children.append(try add(child, depth: depth + 1, log: log)) }
        return element
    }
}
