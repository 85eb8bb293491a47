import Captures
import Dissection

/// How the token and the messages went over time. There is a bounded number of steps: when the recording outgrows them,
/// two become one, so that what a page draws is as large for a day as for a minute.
struct ActivityHistory {
    /// What a node did in one step.
    struct Cell {
        /// How long it had the token at most, in nanoseconds, and the frame with which it passed it on; 0 when it had
        /// none.
        var longestHolding: Int64 = 0
        var frame = 0
        var messages = 0
        var bytes = 0
        /// Messages of it that were sent again.
        var repetitions = 0

        mutating func add(_ other: Cell) {
            if other.longestHolding > longestHolding { (longestHolding, frame) = (other.longestHolding, other.frame) }
            messages += other.messages
            bytes += other.bytes
            repetitions += other.repetitions
        }
    }

    /// How long a step is, in nanoseconds.
    private(set) var width = Span.millisecond
    /// When the first step begins.
    private(set) var start: Int64 = 0
    /// The steps of each node, and in `ring` how long the token took to come round.
    private(set) var nodes: [UInt32: [Cell]] = [:]
    private(set) var ring = Self.empty
    /// The longest round trip of each step, by link.
    private(set) var links: [LinkWatch.Link: [Cell]] = [:]
    /// Nodes that found no room.
    private(set) var omittedNodes: Set<UInt32> = []

    static let stepCount = 512
    private static let nodeLimit = 128
    private static let empty = [Cell](repeating: Cell(), count: stepCount)

    /// Takes a message that `node` sent, or the token that it passed on: `holding` is how long it had had it,
    /// `rotation` how long the token took to come back to the node that counts rounds.
    mutating func take(_ packet: Dissection, from node: UInt32, holding: Int64? = nil, rotation: Int64? = nil) {
        let step = step(of: packet)
        if let rotation { ring[step].add(Cell(longestHolding: rotation, frame: packet.frame)) }
        guard nodes[node] != nil || nodes.count < Self.nodeLimit else {
            if omittedNodes.count < 4096 { omittedNodes.insert(node) }
            return
        }
        var cell = Cell()
        if packet.message.isOne(of: "token") {
            guard let holding else { return }
            (cell.longestHolding, cell.frame) = (holding, packet.frame)
        } else if packet.facts.repetition == nil {
            (cell.messages, cell.bytes) = (1, packet.content.length)
        } else {
            cell.repetitions = 1
        }
        nodes[node, default: Self.empty][step].add(cell)
    }

    /// Takes the pong that ended a round trip of `delay` nanoseconds.
    mutating func take(_ packet: Dissection, _ link: LinkWatch.Link, _ delay: Int64) {
        let step = step(of: packet)
        guard links[link] != nil || links.count < 2 * Self.nodeLimit else { return }
        links[link, default: Self.empty][step].add(Cell(longestHolding: max(1, delay), frame: packet.frame))
    }

    private mutating func step(of packet: Dissection) -> Int {
        if start == 0 { start = packet.time &- packet.relativeTime }
        let elapsed = max(0, packet.time &- start)
        while elapsed / width >= Self.stepCount { halve() }
        return Int(elapsed / width)
    }

    private mutating func halve() {
        func halved(_ cells: [Cell]) -> [Cell] {
            var result = Self.empty
            for (index, cell) in cells.enumerated() { result[index / 2].add(cell) }
            return result
        }
        width *= 2
        ring = halved(ring)
        nodes = nodes.mapValues(halved)
        links = links.mapValues(halved)
    }
}
