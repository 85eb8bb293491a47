import Reporting

@testable import PacemakerPreflight

/// A healthy cluster, and the changes that a test makes to it.
struct Cluster {
    var size = 3
    var schema: String? = "pacemaker-3.7"
    var version = "2.1.5-a3f44794f94"
    var properties: [String: String] = [:]
    var nodeAttributes: [Int: [String: String]] = [:]
    /// Nil for one device for each node.
    var devices: String?
    var resources = primitive("web")
    var constraints = ""
    /// Further sections of the configuration.
    var sections = ""
    var defaults = ["resource-stickiness": "100"]
    /// Nil for all nodes online.
    var status: String?

    var text: String {
        let all = properties.merging(["dc-version": version, "cluster-name": "shop"]) { own, _ in own }
        let nodes = (1...size).map {
            "<node id='\($0)' uname='node\($0)'>\(set("instance_attributes", nodeAttributes[$0] ?? [:]))</node>"
        }
        return """
            <cib crm_feature_set='3.16.1' have-quorum='1' \(schema.map { "validate-with='\($0)'" } ?? "")><configuration>
            <crm_config>\(set("cluster_property_set", all))</crm_config>
            <nodes>\(nodes.joined())</nodes>
            <resources>\(devices ?? (1...size).map { device($0) }.joined())\(resources)</resources>
            <constraints>\(constraints)</constraints>\(sections)
            <rsc_defaults>\(set("meta_attributes", defaults))</rsc_defaults>
            </configuration><status>\(status ?? (1...size).map { nodeState($0) }.joined())</status></cib>
            """
    }

    var cib: PacemakerCIB { get throws { try PacemakerCIB(text: text, file: "cib.xml") } }

    /// The highest id is upgraded first.
    func findings(_ target: PacemakerTarget = PacemakerTarget()) throws -> [Finding] {
        try check(text, size: size, target)
    }

    func findings(to version: String?) throws -> [Finding] {
        try findings(PacemakerTarget(version: version.flatMap { PacemakerVersion($0) }))
    }
}

func check(_ text: String, size: Int = 3, _ target: PacemakerTarget = PacemakerTarget()) throws -> [Finding] {
    let place = ConfigurationPlace(file: "corosync.conf")
    let members = (1...size).reversed().map { PacemakerUpgrade.Member(id: UInt32($0), name: "node\($0)", place: place) }
    return PacemakerUpgrade(
        cib: try PacemakerCIB(text: text, file: "cib.xml"),
        members: members,
        clusterName: "shop",
        target: target
    )
    .findings()
}

func set(_ element: String, _ pairs: [String: String], _ attributes: String = "", rule: Bool = false) -> String {
    let pairs = pairs.sorted { $0.key < $1.key }.map { "<nvpair name='\($0.key)' value='\($0.value)'/>" }
    return "<\(element) \(attributes)>\(rule ? "<rule><date_expression/></rule>" : "")\(pairs.joined())</\(element)>"
}

func meta(_ pairs: [String: String], rule: Bool = false) -> String { set("meta_attributes", pairs, rule: rule) }

func parameters(_ pairs: [String: String], rule: Bool = false) -> String {
    set("instance_attributes", pairs, rule: rule)
}

func primitive(_ id: String, _ agent: String = "ocf:heartbeat:Dummy", _ content: String = "") -> String {
    let parts = agent.split(separator: ":")
    let provider = parts.count == 3 ? "provider='\(parts[1])'" : ""
    return
        "<primitive id='\(id)' class='\(parts[0])' \(provider) type='\(parts[parts.count - 1])'>\(content)</primitive>"
}

/// The device that fences one node.
func device(_ node: Int, _ more: [String: String] = [:]) -> String {
    primitive(
        "fence\(node)",
        "stonith:fence_ipmilan",
        parameters(more.merging(["pcmk_host_list": "node\(node)"]) { own, _ in own })
    )
}

func nodeState(
    _ node: Int,
    _ state: String = "in_ccm='true' crmd='online' join='member'",
    _ transient: [String: String] = [:]
) -> String {
    "<node_state id='\(node)' uname='node\(node)' \(state)><transient_attributes>\(parameters(transient))</transient_attributes></node_state>"
}

func location(_ resource: String, _ node: Int, _ score: String = "-INFINITY", id: String = "l") -> String {
    "<rsc_location id='\(id)' rsc='\(resource)' node='node\(node)' score='\(score)'/>"
}

extension [Finding] {
    /// The worst severity of the findings about `subject`.
    func worst(_ subject: String) -> Finding.Severity? { filter { $0.subject == subject }.map(\.severity).min() }

    /// The text of all findings about `subject`.
    func text(_ subject: String) -> String {
        filter { $0.subject == subject }.flatMap { [$0.sentence] + $0.details }.joined(separator: "\n")
    }

    /// The subjects of warnings and failures.
    var problems: [String] { filter { $0.severity <= .warning }.map(\.subject) }
}
