import Configuration

/// A resource that can be converted, with the elements on which the translation marks what it has read.
struct ResourceTree {
    var source: RgmanagerResource
    /// Nil for an agent whose rules are not known.
    var type: ResourceType?
    var role: StorageRole?
    var name: String
    /// The element in the service.
    var use: ConfElement
    /// The element with the agent's parameters: an entry of `<resources>`, or else `use`.
    var definition: ConfElement
    /// In start order.
    var children: [ResourceTree]

    /// This resource and its descendants, in start order.
    var flattened: [ResourceTree] { [self] + children.flatMap(\.flattened) }

    /// Tells it from every other use of a resource in the file.
    var origin: Int { use.source.index }

    /// Nil if the resource is refused.
    init?(_ resource: RgmanagerResource, in elements: ConfElements, log: ConversionLog) {
        use = elements[resource.use]
        elements[resource.definition].adoptValues(of: resource)
        definition = elements[resource.definition]
        children = resource.children.compactMap { ResourceTree($0, in: elements, log: log) }
        if let fault = resource.fault {
            Self.refuse(resource, for: fault, log: log)
            return nil
        }
        guard !UnsupportedResource.refuses(resource, log: log) else { return nil }
        source = resource
        type = resource.type
        role = resource.storageRole
        let key = type?.primaryAttribute ?? "name"
        // Only its metadata says what names the resource of an unknown agent.
        guard let name = type == nil ? resource.identity ?? use.name : resource.name else {
            log.refuse(definition.line, "<\(use.name)> has no \(key)", remedy: "add that attribute")
            return nil
        }
        self.name = name
        use.accept("ref")
        definition.accept(key)
        // Among the agents without known rules, only this one has a place in the order: before the scripts.
        if type == .service, let first = children.firstIndex(where: { $0.type == .script || $0.type == nil }) {
            let rest = children[first...]
            children = children[..<first] + rest.filter { $0.use.name == "smb" } + rest.filter { $0.use.name != "smb" }
        }
    }

    /// Where rgmanager would leave a resource out of its service, the administrator must decide whether it should run.
    private static func refuse(_ resource: RgmanagerResource, for fault: RgmanagerResource.Fault, log: ConversionLog) {
        let use = resource.use
        switch fault {
        case .unknownReference(let reference):
            log.refuse(
                use.line,
                "<\(use.name) ref=\"\(reference)\"> matches no entry of <resources>, so rgmanager ignores it",
                remedy: "correct the reference, or remove it"
            )
        case .duplicate(let attribute, let line):
            let value = resource[attribute].map { " (\($0))" } ?? ""
            log.refuse(
                use.line,
                "<\(use.name)> has the same \(attribute) as the one in line \(line)\(value), "
                    + "so rgmanager ignores one of them",
                remedy: "remove the one that `rg_test test` does not show, with its references; "
                    + "if both services need it, define it once in <resources>, and give each a `ref`"
            )
        case .usedTwice(let line):
            log.refuse(
                use.line,
                "<\(use.name)> \(resource.name ?? "") is also used in line \(line), but rgmanager runs it only once",
                remedy: "remove the reference that `rg_test test` does not show"
            )
        case .forbidden(let parent):
            log.refuse(
                use.line,
                "rgmanager ignores <\(use.name)> inside <\(parent)>",
                remedy: "move it below its file system, or remove it"
            )
        }
    }
}
