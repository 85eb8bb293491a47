import Configuration
import DaemonQueries
import Reporting

/// A cluster.conf that can be edited. Unlike the conversion, it accepts any resource.
package struct ClusterConfDocument {
    private static let serviceTypes: Set = ["service", "vm"]

    private(set) var root: CIBElement
    private let original: String

    package init(_ text: String, file: String) throws(ConfigurationError) {
        guard let root = try? CIBElement(ClusterConversion.withoutDeclaration(text)), root.name == "cluster" else {
            let place = ConfigurationPlace(file: file)
            throw ConfigurationError(place, "is not a cluster.conf", remedy: "fix the XML; xmllint shows the error")
        }
        self.root = root
        original = text
    }

    package var version: Int? {
        get { root["config_version"].flatMap { Int32($0) }.map(Int.init) }
        set { root.attributes["config_version"] = newValue.map(String.init) }
    }

    package var nodeNames: [String] { nodes.compactMap { $0["name"] } }

    /// As clustat prints them, such as `service:db`.
    package var serviceNames: [String] { root.elements("rm").flatMap(\.children).compactMap(Self.serviceName) }

    package func hasSameContent(as other: ClusterConfDocument) -> Bool { root == other.root }

    /// The original text, with its comments, if only the version has changed.
    package var text: String {
        if let key = original.firstRange(of: "config_version"), let version {
            let digits = original[key.upperBound...].drop { !$0.isNumber }.prefix(while: \.isNumber)
            let edited = "\(original[..<digits.startIndex])\(version)\(original[digits.endIndex...])"
            if (try? ClusterConfDocument(edited, file: ""))?.root == root { return edited }
        }
        return "<?xml version=\"1.0\"?>\n" + root.indentedText()
    }

    package mutating func removeServices(_ names: Set<String>) {
        root.edit("rm") { manager in manager.children.removeAll { Self.serviceName($0).map(names.contains) == true } }
    }

    /// cman then expects the votes of the remaining nodes, except for those of `joining`.
    package mutating func removeNodes(_ names: Set<String>, joining: String? = nil) {
        let isTwoNode = root.elements("cman").first?["two_node"] == "1"
        guard !names.isEmpty || joining != nil && !isTwoNode else { return }
        func remove(from parent: inout CIBElement) { parent.children.removeAll { names.contains($0["name"] ?? "") } }
        root.edit("clusternodes", remove)
        root.edit("rm") { $0.edit("failoverdomains") { $0.edit("failoverdomain", remove) } }
        let votes = nodes.filter { $0["name"] != joining }.reduce(0) { $0 + Int(UInt8($1["votes"] ?? "") ?? 1) }
        root.edit("cman", creating: true) { cman in
            cman.attributes["two_node"] = nil
            cman.attributes["expected_votes"] = "\(max(votes, 1))"
        }
    }

    /// Kernel cman otherwise assigns them in the order in which the nodes join.
    package mutating func addMissingIDs(_ ids: [String: UInt32]) {
        root.edit("clusternodes") { list in
            list.edit("clusternode") { node in
                node.attributes["nodeid"] = node["nodeid"] ?? ids[node["name"] ?? ""].map(String.init)
            }
        }
    }

    /// Keeps a fenced that starts from fencing the nodes whose proxies have not joined yet.
    package mutating func waitForProxies() {
        root.edit("fence_daemon", creating: true) { $0.attributes["post_join_delay"] = "-1" }
    }

    static func serviceName(_ element: CIBElement) -> String? {
        guard serviceTypes.contains(element.name), let name = element["ref"] ?? element["name"] else { return nil }
        return "\(element.name):\(name)"
    }

    private var nodes: [CIBElement] { root.elements("clusternodes", "clusternode") }
}

extension CIBElement {
    /// The descendants at `path`.
    package func elements(_ path: String...) -> [CIBElement] {
        path.reduce([self]) { parents, name in parents.flatMap(\.children).filter { $0.name == name } }
    }

    /// Changes each child called `name`.
    package mutating func edit(_ name: String, creating: Bool = false, _ change: (inout CIBElement) -> Void) {
        if creating, elements(name).isEmpty { children.append(CIBElement(name: name, attributes: [:])) }
        for index in children.indices where children[index].name == name { change(&children[index]) }
    }

    /// With a line for each tag.
    package func indentedText(margin: String = "") -> String {
        let end = "</\(name)>"
        let start = String(CIBElement(name: name, attributes: attributes).text.dropLast(">\(end)".count))
        guard !children.isEmpty else { return "\(margin)\(start)/>\n" }
        return
            "\(margin)\(start)>\n\(children.map { $0.indentedText(margin: margin + "  ") }.joined())\(margin)\(end)\n"
    }
}
