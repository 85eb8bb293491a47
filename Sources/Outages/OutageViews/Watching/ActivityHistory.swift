import Dissection
import OutageLedger

/// Token and message activity over time. The number of steps is bounded: when the capture outgrows them, adjacent steps
/// are merged, so the chart data is as large for a day as for a minute.
package struct ActivityHistory {
    /// One node's activity in one step.
    package struct Cell {
        /// Its longest token hold time in nanoseconds, and the frame in which it passed that token on; 0 if it had no
        /// token.
        package var longestHolding: Int64 = 0
        package var frame = 0
        package var messages = 0
        package var bytes = 0
        /// The number of its messages that were retransmitted.
        package var repetitions = 0

        package mutating func add(_ other: Cell) {
            if other.longestHolding > longestHolding {
                longestHolding = other.longestHolding
                frame = other.frame
            }
            messages += other.messages
            bytes += other.bytes
            repetitions += other.repetitions
        }
    }

    /// How long a step is, in nanoseconds.
    package private(set) var width = Span.millisecond
    /// When the first step begins.
    package private(set) var start: Int64 = 0
    /// The steps of each node. `ring` has the token rotation times.
    package private(set) var nodes: [UInt32: [Cell]] = [:]
    package private(set) var ring = Self.empty
    /// The token hold times of each node, by capture.
    package private(set) var holds: [TokenWatch.Holder: [Cell]] = [:]
    /// The longest round trip of each step, by link.
    package private(set) var links: [LinkWatch.Link: [Cell]] = [:]
    /// Nodes omitted because of the limit.
    package private(set) var omittedNodes: Set<UInt32> = []

    static let stepCount = 512
    private static let nodeLimit = 128
    private static let empty = [Cell](repeating: Cell(), count: stepCount)

    /// Records the token that ended a rotation.
    package mutating func process(_ packet: Dissection, rotation: Int64) {
        let step = step(of: packet)
        ring[step].add(Cell(longestHolding: rotation, frame: packet.frame))
    }

    /// Records the token that `node` passed on.
    package mutating func process(_ packet: Dissection, heldBy node: UInt32, for duration: Int64) {
        let step = step(of: packet)
        let holder = TokenWatch.Holder(input: packet.input, node: node)
        guard holds[holder] != nil || holds.count < 2 * Self.nodeLimit else {
            if omittedNodes.count < 4096 { omittedNodes.insert(node) }
            return
        }
        holds[holder, default: Self.empty][step].add(Cell(longestHolding: duration, frame: packet.frame))
    }

    /// The steps of several captures as one series.
    package static func merged(_ series: [[Cell]]) -> [Cell] {
        series.reduce(into: empty) { sum, cells in for index in cells.indices { sum[index].add(cells[index]) } }
    }

    /// Records a message that `node` sent.
    package mutating func process(_ packet: Dissection, from node: UInt32) {
        let step = step(of: packet)
        guard nodes[node] != nil || nodes.count < Self.nodeLimit else {
            if omittedNodes.count < 4096 { omittedNodes.insert(node) }
            return
        }
        var cell = Cell()
        if packet.facts.repetition == nil {
            cell.messages = 1
            cell.bytes = packet.messageLength
        } else {
            cell.repetitions = 1
        }
        nodes[node, default: Self.empty][step].add(cell)
    }

    /// Records the pong that ended a round trip of `delay` nanoseconds.
    package mutating func process(_ packet: Dissection, _ link: LinkWatch.Link, _ delay: Int64) {
        let step = step(of: packet)
        guard links[link] != nil || links.count < 4 * Self.nodeLimit else { return }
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
        holds = holds.mapValues(halved)
        links = links.mapValues(halved)
    }
}
