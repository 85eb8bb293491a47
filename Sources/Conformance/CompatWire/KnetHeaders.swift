extension SentMessage {
    static let knetData = "data"

    /// How far into a packet Totem's header is looked for.
    private static let searchedBytes = 64
    /// The magic number, in either byte order, and the version.
    private static let totemBeginnings: [[UInt8]] = [[0x70, 0xC0, 3], [0xC0, 0x70, 3]]

    /// Where the Totem message begins in a data packet of knet, whatever the layout of the headers before it.
    var totemOffset: Int? {
        guard name == Self.knetData else { return nil }
        return bytes.indices.prefix(Self.searchedBytes).first { offset in
            Self.totemBeginnings.contains { bytes[offset...].starts(with: $0) }
        }
    }
}

/// A change in the length of the header that all packets of knet share (docs/protocol/knet.md#header).
struct KnetHeaderChange {
    /// The length of the known header, and of a ping after it.
    static let knownLength = 6
    private static let pingLength = 20

    let oldPing: SentMessage
    let newPing: SentMessage
    /// What data packets have gained besides.
    let dataGrowth: Int

    var oldLength: Int { oldPing.length - Self.pingLength }
    var newLength: Int { newPing.length - Self.pingLength }

    /// Nil unless all packets of a fixed length have changed alike, and the payload of data packets has moved too.
    init?(old: Traffic, new: Traffic) {
        guard let oldPing = old.shortest("ping"), let newPing = new.shortest("ping"),
            let data = new.growth(of: SentMessage.knetData, over: old)
        else { return nil }
        let growth = newPing.length - oldPing.length
        let others = ["pong", "pmtud-reply"].compactMap { new.growth(of: $0, over: old) }
        guard growth != 0, data / growth >= 1, others.allSatisfy({ $0 == growth }) else { return nil }
        self.oldPing = oldPing
        self.newPing = newPing
        dataGrowth = data - growth
    }
}
