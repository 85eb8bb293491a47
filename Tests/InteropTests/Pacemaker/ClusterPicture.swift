/// What `crm_mon --group-by-node` tells of a cluster.
struct ClusterPicture: Sendable, Equatable, CustomStringConvertible {
    /// Nodes on which Pacemaker runs resources.
    var online: Set<String> = []
    /// Where each resource runs; a promotable clone is where its promoted instance is.
    var places: [String: String] = [:]
    /// Nodes with an instance of the clone that is not promoted.
    var unpromoted: Set<String> = []

    /// Reads the tool's output.
    ///
    ///       * Node node1: online:
    ///         * Resources:
    ///           * web (ocf:pacemaker:Dummy):   Started
    ///
    /// Pacemaker 1.1 leaves out the stars, writes `ocf::pacemaker:Dummy`, and calls promoted instances masters.
    init(_ text: String) {
        var node = ""
        for line in text.split(separator: "\n") {
            let words = line.split { " \t*".contains($0) }
            guard words.count > 1 else { continue }
            if words[0] == "Node" {
                node = String(words[1].prefix { $0 != ":" })
                if words.count > 2, words[2].hasPrefix("online") { online.insert(node) }
            } else if words[1].hasPrefix("(ocf:") || words[1].hasPrefix("(stonith:") {
                switch words.last {
                case "Started", "Promoted", "Master": places[String(words[0])] = node
                case "Unpromoted", "Slave": unpromoted.insert(node)
                default: break
                }
            }
        }
    }

    var description: String {
        "online \(online.sorted()), \(places.sorted { $0.key < $1.key }.map { "\($0.key) on \($0.value)" }.joined(separator: ", "))"
    }
}
