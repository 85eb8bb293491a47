/// A receiver's record of the sequence numbers delivered from one sender (docs/protocol/knet.md#duplicates).
package struct KnetReceiveWindow: Sendable {
    /// KNET_CBUFFER_SIZE.
    static let size = 4096

    /// The highest number so far; nil before the first packet.
    package private(set) var highest: UInt16?
    /// For each sequence number, the mark of the packet that delivered it, plus one; 0 for none.
    private var marks = [UInt32](repeating: 0, count: size)
    private var hasDataSincePing = false
    private var lastUntimed: UInt16?
    private var lastTimed: UInt16?

    package init() {}

    /// Moves the window to include `sequence`, and returns the mark of its earlier delivery, if any.
    package mutating func lookUp(_ sequence: UInt16) -> UInt32? {
        guard let highest else {
            self.highest = sequence
            return nil
        }
        let ahead = Int(Int16(bitPattern: sequence &- highest))
        if ahead <= 0, ahead > -Self.size {
            let mark = marks[Int(sequence) % Self.size]
            return mark == 0 ? nil : mark - 1
        }
        if ahead > 0, ahead < Self.size {
            for step in 1...ahead { marks[(Int(highest) + step) % Self.size] = 0 }
        } else {
            // A number this far away means that the sender has restarted.
            clear()
        }
        self.highest = sequence
        return nil
    }

    /// Records that the packet with `mark` delivered `sequence`.
    package mutating func deliver(_ sequence: UInt16, mark: UInt32) {
        marks[Int(sequence) % Self.size] = mark &+ 1
    }

    /// Records that a data packet arrived, delivered or not.
    package mutating func noteData() {
        hasDataSincePing = true
    }

    /// Handles a ping. Returns whether the sender has restarted, which invalidates its earlier packets.
    package mutating func note(_ ping: KnetPing) -> Bool {
        if ping.timed != 0 {
            // Pings come over all links; the first one counts.
            guard ping.sequence != lastTimed else { return false }
            lastTimed = ping.sequence
            guard ping.sequence == 0 else { return false }
            clear()
            highest = nil
            return true
        }
        var hasRestarted = false
        if ping.sequence != lastUntimed {
            lastUntimed = ping.sequence
            hasRestarted = !hasDataSincePing
            hasDataSincePing = false
        }
        if hasRestarted { clear() }
        _ = lookUp(ping.sequence)
        return hasRestarted
    }

    package mutating func reset() {
        clear()
        highest = nil
        hasDataSincePing = false
        lastUntimed = nil
        lastTimed = nil
    }

    private mutating func clear() {
        marks.withUnsafeMutableBufferPointer { $0.update(repeating: 0) }
    }
}
