import WireFormat

/// A machine, by the best identity that the evidence gives it.
package enum Host: Hashable, Comparable {
    case node(UInt32)
    /// Its address on the first link.
    case address(IPAddress)
    /// Its name in a log.
    case name(String)

    package var node: UInt32? { if case .node(let id) = self { id } else { nil } }

    package var isName: Bool { if case .name = self { true } else { false } }
}

/// Two hosts, in no order.
package struct Pair: Hashable, Comparable {
    package let low: Host
    package let high: Host

    package init(_ one: Host, _ other: Host) {
        low = min(one, other)
        high = max(one, other)
    }

    package var hosts: [Host] { [low, high] }

    package func has(_ host: Host) -> Bool { low == host || high == host }

    package static func < (left: Pair, right: Pair) -> Bool { (left.low, left.high) < (right.low, right.high) }
}

extension UInt32 {
    /// The node id, with a question mark if it was only guessed.
    package func text(guessed: some Sequence<UInt32>) -> String { "\(self)" + (guessed.contains(self) ? "?" : "") }
}

/// The connected components of a graph, each of them sorted.
package func components<Vertex: Hashable & Comparable>(of vertices: Set<Vertex>, joinedBy edges: [(Vertex, Vertex)])
    -> [[Vertex]]
{
    var neighbours: [Vertex: [Vertex]] = [:]
    for (one, other) in edges {
        neighbours[one, default: []].append(other)
        neighbours[other, default: []].append(one)
    }
    var unvisited = vertices
    var result: [[Vertex]] = []
    for start in vertices.sorted() where unvisited.remove(start) != nil {
        var component = [start]
        var next = 0
        while next < component.count {
            component += neighbours[component[next], default: []].filter { unvisited.remove($0) != nil }
            next += 1
        }
        result.append(component.sorted())
    }
    return result
}
