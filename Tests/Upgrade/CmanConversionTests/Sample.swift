import CmanConversion
import Configuration

/// A cluster.conf of three nodes, in which each part has a line of its own.
struct Sample {
    static let password = "s3cr3t"

    /// Line 3.
    var settings = ""
    /// Lines 5 to 7.
    var node = "<fence><method name='1'><device name='pdu' port='1'/></method></fence>"
    /// Line 9.
    var devices = "<fencedevice name='pdu' agent='fence_apc' ipaddr='pdu' passwd='\(Sample.password)'/>"
    /// From line 10.
    var manager = "<service name='www'><ip address='192.0.2.1'/></service>"
    var request = ConversionRequest()

    static func service(_ resources: String, _ attributes: String = "") -> Sample {
        Sample(manager: "<service name='a' \(attributes)>\(resources)</service>")
    }

    var text: String {
        """
        <?xml version="1.0"?>
        <cluster name="shop" config_version="1">
        \(settings)
        <clusternodes>
        \((1...3).map { "<clusternode name='n\($0)' nodeid='\($0)'>\(node)</clusternode>" }.joined(separator: "\n"))
        </clusternodes>
        <fencedevices>\(devices)</fencedevices>
        <rm>\(manager)</rm>
        </cluster>
        """
    }

    func converted(bridge: BridgeRequest = BridgeRequest()) throws(ConfigurationError) -> ClusterConversion {
        try ClusterConversion(text: text, file: "cluster.conf", bridge: bridge, request: request)
    }

    /// The obstacles, one in each line; empty if there are none.
    func refusal(bridge: BridgeRequest = BridgeRequest()) -> String {
        do throws(ConfigurationError) {
            _ = try converted(bridge: bridge)
            return ""
        } catch {
            return error.all.map(\.description).joined(separator: "\n")
        }
    }
}

/// The attributes of all elements of a converted CIB.
final class CIBElements: XMLElementHandler {
    private(set) var all: [(name: String, attributes: [String: String])] = []

    init(_ conversion: ClusterConversion) throws { try XMLElements.read(conversion.files[.cib] ?? "", self) }

    /// The values of all nvpairs called `name`.
    func values(of name: String) -> [String] {
        all.filter { $0.attributes["name"] == name }.compactMap { $0.attributes["value"] }
    }

    /// The meta attribute `name` of the resource `id` itself.
    func meta(_ name: String, of id: String) -> String? {
        all.first { $0.attributes["id"] == "\(id)-meta-\(name)" }?.attributes["value"]
    }

    /// The attribute `key` of all elements called `name`.
    func attributes(_ key: String, of name: String) -> [String] {
        all.filter { $0.name == name }.compactMap { $0.attributes[key] }
    }

    /// Each mandatory order, as `FIRST < THEN`.
    var orders: Set<String> {
        Set(zip(attributes("first", of: "rsc_order"), attributes("then", of: "rsc_order")).map { "\($0) < \($1)" })
    }

    func begin(_ element: String, attributes: [String: String], line: Int) -> Bool {
        all.append((element, attributes))
        return true
    }

    func end() {}
}
