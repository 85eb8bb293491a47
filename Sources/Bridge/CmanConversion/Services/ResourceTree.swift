/// A resource at its place in a service.
struct ResourceTree {
    var type: ResourceType
    var name: String
    /// The element in the service.
    var use: ConfElement
    /// The element with the agent's parameters: an entry of `<resources>`, or else `use`.
    var definition: ConfElement
    /// In start order.
    var children: [ResourceTree]

    /// This resource and its descendants, in start order.
    var flattened: [ResourceTree] { [self] + children.flatMap(\.flattened) }
}

/// Resolves references and orders children as rgmanager does (restree.c, reslist.c). Where rgmanager would leave a
/// resource out of its service, the administrator must decide whether it should run, so that is refused.
struct ResourceTreeReader {
    private struct Key: Hashable {
        var type: String
        var attribute: String
        var value: String
    }

    private let log: ConversionLog
    private let entries: [ConfElement]
    /// The entries of `<resources>` that rgmanager accepts.
    private var shared: [Key: ConfElement] = [:]
    /// Those, and the inline definitions so far.
    private var defined: [Key: ConfElement] = [:]
    /// For each entry that rgmanager rejects, the key that an earlier one has taken.
    private var rejected: [Key: Key] = [:]
    private var firstUses: [ObjectIdentifier: Int] = [:]

    /// `entries` are the children of `<resources>`.
    init(entries: [ConfElement], log: ConversionLog) {
        self.entries = entries
        self.log = log
        for entry in entries {
            guard let collision = define(entry) else { continue }
            for key in Self.keys(of: entry) { rejected[key] = collision }
        }
        shared = defined
    }

    /// Nil if the resource is refused.
    mutating func read(_ use: ConfElement) -> ResourceTree? {
        let definition = definition(of: use)
        let children = use.children.filter { $0.name != "action" }.compactMap { read($0) }
        guard let definition else { return nil }
        guard let type = ResourceType(rawValue: use.name), !["gfs", "gfs2"].contains(definition.peek("fstype")) else {
            UnsupportedResource.refuse(definition, usedIn: use.line, log: log)
            return nil
        }
        guard let name = definition.take(type.primaryAttribute) else {
            log.refuse(definition.line, "<\(use.name)> has no \(type.primaryAttribute)", remedy: "add that attribute")
            return nil
        }
        if let first = firstUses.updateValue(use.line, forKey: ObjectIdentifier(definition)), !type.isReusable {
            log.refuse(
                use.line,
                "<\(use.name)> \(name) is also used in line \(first), but rgmanager runs it only once",
                remedy: "remove the reference that `rg_test test` does not show"
            )
            return nil
        }
        for child in children where type.forbiddenChildren.contains(child.type) {
            log.refuse(
                child.use.line,
                "rgmanager ignores <\(child.use.name)> inside <\(use.name)>",
                remedy: "move it below its file system, or remove it"
            )
        }
        let order = type.startOrder
        let typed = order.flatMap { type in children.filter { $0.type == type } }
        let untyped = children.filter { !order.contains($0.type) }
        return ResourceTree(type: type, name: name, use: use, definition: definition, children: typed + untyped)
    }

    func reportUnusedEntries() {
        for entry in entries where firstUses[ObjectIdentifier(entry)] == nil {
            log.note(.omitted, entry.line, "<\(entry.name)>, which no service uses")
            entry.settle()
        }
    }

    private mutating func definition(of use: ConfElement) -> ConfElement? {
        guard let reference = use.take("ref") else {
            guard let collision = define(use) else { return use }
            refuse(use, collision: collision)
            return nil
        }
        let keys = Self.uniqueAttributes(of: use).map { Key(type: use.name, attribute: $0, value: reference) }
        if let entry = keys.compactMap({ shared[$0] }).first { return entry }
        if let collision = keys.compactMap({ rejected[$0] }).first {
            refuse(use, collision: collision)
        } else {
            log.refuse(
                use.line,
                "<\(use.name) ref=\"\(reference)\"> matches no entry of <resources>, so rgmanager ignores it",
                remedy: "correct the reference, or remove it"
            )
        }
        return nil
    }

    private func refuse(_ use: ConfElement, collision: Key) {
        log.refuse(
            use.line,
            "<\(use.name)> has the same \(collision.attribute) as the one in line \(defined[collision]?.line ?? 0), "
                + "so rgmanager ignores one of them",
            remedy: "remove the one that `rg_test test` does not show"
        )
    }

    /// Returns the key that is already taken, if any.
    private mutating func define(_ element: ConfElement) -> Key? {
        let keys = Self.keys(of: element)
        if let collision = keys.first(where: { defined[$0] != nil }) { return collision }
        for key in keys { defined[key] = element }
        return nil
    }

    private static func keys(of element: ConfElement) -> [Key] {
        uniqueAttributes(of: element).compactMap { attribute in
            element.peek(attribute).map { Key(type: element.name, attribute: attribute, value: $0) }
        }
    }

    private static func uniqueAttributes(of element: ConfElement) -> [String] {
        ResourceType(rawValue: element.name)?.uniqueAttributes ?? ["name"]
    }
}
