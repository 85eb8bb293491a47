/// A resource of any agent, such as `<ip>` or `<fs>`, at its place in a service.
package struct RgmanagerResource: Sendable, Hashable {
    /// Why rgmanager leaves a resource out of its service.
    package enum Fault: Sendable, Hashable {
        /// Its `ref` matches no entry of `<resources>`.
        case unknownReference(String)
        /// The definition in `line` has the same value of a unique attribute.
        case duplicate(attribute: String, line: Int)
        /// Its definition may be used only once, and is also used in `line`.
        case usedTwice(line: Int)
        /// The agent of the element `parent` does not allow it as a child.
        case forbidden(parent: String)
    }

    /// The element in the service.
    package let use: SourceElement
    /// The element with the agent's parameters: an entry of `<resources>`, or else `use`.
    package let definition: SourceElement
    /// The agent's entry in `<resource-defaults>`.
    let defaults: SourceElement?
    package let fault: Fault?
    /// In start order.
    package let children: [RgmanagerResource]

    /// Nil for an agent whose rules are not known.
    package var type: ResourceType? { ResourceType(element: use.name) }

    /// The value of its primary attribute.
    package var name: String? { type == .ip ? self["address"] : definition.value(of: "name") }

    /// The address of an `<ip>`, without its prefix length.
    package var address: String? { type == .ip ? name.map { String($0.prefix { $0 != "/" }) } : nil }

    /// Such as `ip 192.0.2.1`.
    package var label: String { "\(use.name) \(address ?? name ?? "")" }

    /// The value that the agent gets (reslist.c:745,910@rg3), unless it is inherited or the agent's own default.
    package subscript(attribute: String) -> String? {
        guard let value = definition.value(of: attribute) ?? defaults?.value(of: attribute) else { return nil }
        guard value.utf8.first?.isXMLSpace == true || value.utf8.last?.isXMLSpace == true else { return value }
        // The old agents expand these without quotes, so the shell drops the blanks around them.
        let unquoted: [String] =
            switch type {
            case .fs, .clusterfs: ["device", "mountpoint", "fstype", "options", "fsid"]
            case .netfs: ["host", "export", "mountpoint", "options"]
            case .lvm: ["vg_name", "lv_name"]
            case .nfsexport, .nfsclient: ["options", "fsid"]
            case .ip: ["address"]
            default: []
            }
        guard unquoted.contains(attribute) else { return value }
        var word = value.drop { $0.isASCII && $0.isWhitespace }
        while let last = word.last, last.isASCII, last.isWhitespace { word.removeLast() }
        return word.isEmpty ? nil : String(word)
    }

    /// This resource and its descendants in start order, as far as rgmanager may run them.
    ///
    /// Only an unknown reference rules that out. Of two resources that conflict, the winner depends on the release of
    /// the agents, and the loser runs as soon as a handover removes the winner from the file.
    var runnable: [RgmanagerResource] {
        if case .unknownReference = fault { return [] }
        return [self] + children.flatMap(\.runnable)
    }
}
