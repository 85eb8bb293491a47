import Dissection
import OutageLedger
import OutageViews
import WireFormat

/// The columns of a sequence diagram: one for each node, and one for each address that belongs to none.
struct SequenceColumns {
    private enum Title: Hashable {
        case node(UInt32)
        case address(IPAddress)
    }

    /// The maximum number of columns. Further nodes get none.
    var limit: Int

    private var titles: [Title] = []
    private var places: [IPAddress: Int] = [:]

    init(limit: Int) { self.limit = limit }

    var count: Int { titles.count }

    /// Appends columns for the packet endpoints that have none yet, nodes first.
    mutating func add(_ ends: [(source: IPAddress?, destination: IPAddress?)], _ nodes: NodeDirectory) {
        var addresses = Set<IPAddress>()
        for end in ends {
            if let source = end.source, places[source] == nil { addresses.insert(source) }
            if let destination = end.destination, places[destination] == nil, !Self.isGroupAddress(destination, nodes) {
                addresses.insert(destination)
            }
        }
        guard !addresses.isEmpty else { return }
        let named = addresses.map { (title: nodes[$0].map { Title.node($0) } ?? .address($0), address: $0) }
        for (title, address) in named.sorted(by: { Self.precedes($0.title, $1.title) }) {
            if let place = titles.firstIndex(of: title) {
                places[address] = place
            } else if titles.count < limit {
                places[address] = titles.count
                titles.append(title)
            }
        }
    }

    /// Whether packets for `address` go to every node: legacy cman sends to the broadcast address of its network, whose
    /// length is not known.
    static func isGroupAddress(_ address: IPAddress, _ nodes: NodeDirectory) -> Bool {
        address.isMulticastOrBroadcast
            || (address.ipv4Number.map { $0 & 0xFF == 0xFF } == true && nodes[address] == nil)
    }

    /// The column of `address`; nil for a multicast or broadcast address, and for one beyond the limit.
    func place(of address: IPAddress?) -> Int? { address.flatMap { places[$0] } }

    func titles(_ wording: Wording) -> [String] {
        titles.map { title in
            switch title {
            case .node(let node): wording.node(node)
            case .address(let address): address.description
            }
        }
    }

    private static func precedes(_ left: Title, _ right: Title) -> Bool {
        switch (left, right) {
        case (.node(let left), .node(let right)): left < right
        case (.address(let left), .address(let right)): left < right
        case (.node, .address): true
        case (.address, .node): false
        }
    }
}
