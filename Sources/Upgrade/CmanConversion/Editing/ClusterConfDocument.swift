import Configuration
import Reporting

/// A cluster.conf that can be edited. An edit changes only the bytes that it must. Unlike the conversion, it accepts
/// any resource.
package struct ClusterConfDocument: Sendable {
    private let file: String
    private let encoding: TextEncoding
    private let source: XMLSource
    private var root: SourceElement

    /// `file` is used in messages.
    package init(bytes: [UInt8], file: String) throws(ConfigurationError) {
        self.file = file
        encoding = try TextEncoding(of: bytes, file: file)
        root = try SourceElement(parsingPasted: bytes, as: encoding, file: file)
        guard root.name == "cluster" else {
            let place = ConfigurationPlace(file: file)
            throw ConfigurationError(place, "is not a cluster.conf", remedy: "pass the cluster's cluster.conf")
        }
        source = try XMLSource(bytes, root: root, file: file)
    }

    /// For a file whose bytes are those of `text` in UTF-8.
    package init(_ text: String, file: String) throws(ConfigurationError) {
        try self.init(bytes: Array(text.utf8), file: file)
    }

    /// The file with all edits.
    package var bytes: [UInt8] { XMLPatch.apply(root, to: source) }

    /// `bytes`, decoded for a reader. Do not write it to a node, because the file may not be in UTF-8.
    package var text: String { encoding.text(of: bytes) }

    package var version: Int? {
        get { root.attributes["config_version"].flatMap { Int32($0) }.map(Int.init) }
        set { root.attributes["config_version"] = newValue.map(String.init) }
    }

    package var nodeNames: [String] { nodes.compactMap { $0.attributes["name"] } }

    /// By the name of the node.
    package var votes: [String: Int] {
        Dictionary(nodes.map { ($0.attributes["name"] ?? "", Self.votes(of: $0)) }) { first, _ in first }
    }

    /// As clustat prints them, such as `service:db`.
    package var serviceNames: [String] { configuredServices.map(\.qualifiedName) }

    package var services: [LegacyService] {
        let nodes = nodeNames
        return configuredServices.map { LegacyService($0, nodes: nodes) }
    }

    /// Whether rgmanager leaves its decisions to an event script.
    package var hasCentralProcessing: Bool {
        root.elements("rm").contains { RgmanagerValue.number($0.value(of: "central_processing")) != 0 }
    }

    /// Whether the two have the same elements, attributes and text. How they are written does not count, nor do
    /// comments, because ccsd rewrites the file when it takes it from another node.
    package func hasSameContent(as other: ClusterConfDocument) -> Bool {
        root.matches(other.root) { $0.text == $1.text }
    }

    /// Whether this file is what Ringbridge 0.3.0 wrote for `planned`. It dropped all text, and so is recognised by its
    /// layout: any other file without the text was edited by someone else.
    package func isFormerRendering(of planned: ClusterConfDocument) -> Bool {
        root.matches(planned.root) { found, _ in found.text.isEmpty } && source.hasFormerLayout
    }

    package mutating func removeServices(_ names: Set<String>) {
        let indices = Set(configuredServices.filter { names.contains($0.qualifiedName) }.map(\.root.use.index))
        root.edit("rm") { manager in manager.children.removeAll { indices.contains($0.index) } }
    }

    /// cman then expects the votes of the remaining nodes, except for those of `joining`.
    package mutating func removeNodes(_ names: Set<String>, joining: String? = nil) {
        let isTwoNode = root.elements("cman").first?.attributes["two_node"] == "1"
        guard !names.isEmpty || joining != nil && !isTwoNode else { return }
        func remove(from parent: inout SourceElement) {
            parent.children.removeAll { names.contains($0.attributes["name"] ?? "") }
        }
        root.edit("clusternodes", remove)
        root.edit("rm") { $0.edit("failoverdomains") { $0.edit("failoverdomain", remove) } }
        let votes = nodes.filter { $0.attributes["name"] != joining }.map(Self.votes).reduce(0, +)
        root.edit("cman", creating: true) { cman in
            cman.attributes["two_node"] = nil
            cman.attributes["expected_votes"] = "\(max(votes, 1))"
        }
    }

    /// qdiskd does not start without a label or a device.
    package var hasQuorumDisk: Bool {
        root.elements("quorumd").contains { ($0.value(of: "label") ?? $0.value(of: "device")) != nil }
    }

    /// cman then expects only the votes of the nodes.
    package mutating func removeQuorumDisk() {
        root.children.removeAll { $0.name == "quorumd" }
        guard root.elements("cman").first?.attributes["two_node"] != "1" else { return }
        let votes = nodes.map(Self.votes).reduce(0, +)
        root.edit("cman", creating: true) { $0.attributes["expected_votes"] = "\(max(votes, 1))" }
    }

    /// Kernel cman otherwise assigns them in the order in which the nodes join. All lines keep their numbers.
    package mutating func addMissingIDs(_ ids: [String: UInt32]) {
        root.edit("clusternodes") { list in
            list.edit("clusternode") { node in
                guard node.attributes["nodeid"] == nil, let id = ids[node.attributes["name"] ?? ""] else { return }
                node.attributes["nodeid"] = "\(id)"
            }
        }
    }

    /// Keeps a fenced that starts from fencing the nodes whose proxies have not joined yet.
    package mutating func waitForProxies() {
        root.edit("fence_daemon", creating: true) { $0.attributes["post_join_delay"] = "-1" }
    }

    private var nodes: [SourceElement] { root.elements("clusternodes", "clusternode") }

    private var configuredServices: [ClusterConfServices.Service] { ClusterConfServices(of: root, file: file).all }

    private static func votes(of node: SourceElement) -> Int { Int(UInt8(node.attributes["votes"] ?? "") ?? 1) }
}

extension SourceElement {
    /// Changes each child called `name`.
    fileprivate mutating func edit(_ name: String, creating: Bool = false, _ change: (inout SourceElement) -> Void) {
        if creating, elements(name).isEmpty { children.append(SourceElement(name: name)) }
        for index in children.indices where children[index].name == name { change(&children[index]) }
    }

    /// Whether both have the same elements and attributes, and `condition` holds for each pair of elements.
    fileprivate func matches(_ other: SourceElement, where condition: (SourceElement, SourceElement) -> Bool) -> Bool {
        name == other.name && attributes == other.attributes && condition(self, other)
            && children.count == other.children.count
            && zip(children, other.children).allSatisfy { $0.matches($1, where: condition) }
    }
}
