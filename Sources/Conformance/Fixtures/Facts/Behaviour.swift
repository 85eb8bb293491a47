import Reporting
import YAMLReading

/// The behaviour of every capture of a scenario, regardless of its packet counts, times, ring numbers and addresses.
public struct Behaviour: Sendable, Hashable {
    /// Rings by their members. Each node goes through those that it belongs to in this order; other rings may come
    /// between.
    public var rings: [[UInt32]] = []
    /// Rings that never form.
    public var absentRings: [[UInt32]] = []
    /// Nodes that announce that they leave.
    public var leaves: [UInt32] = []
    /// Kinds of messages that occur, such as `token` or `cpg.mcast`.
    public var messages: [String] = []
    /// Kinds of messages that never occur.
    public var absentMessages: [String] = []
    /// What crosses a bridge, in any order.
    var crossings: [ExpectedCrossing] = []

    public init() {}

    public var isEmpty: Bool { self == Behaviour() }

    init(_ section: YAMLFile) throws {
        try section.allowOnly(["rings", "absent_rings", "leaves", "messages", "absent_messages", "crossings"])
        func rings(_ key: String) throws -> [[UInt32]] {
            try (section.sections(key) ?? []).map { ring in
                try ring.allowOnly(["members"])
                let members = Set<UInt32>(try ring.numbers("members") ?? []).sorted()
                guard !members.isEmpty else {
                    throw ring.error("there are none", key: "members", remedy: "name at least one node")
                }
                return members
            }
        }
        self.rings = try rings("rings")
        absentRings = try rings("absent_rings")
        leaves = try section.numbers("leaves") ?? []
        messages = try section.texts("messages") ?? []
        absentMessages = try section.texts("absent_messages") ?? []
        crossings = try (section.sections("crossings") ?? []).map(ExpectedCrossing.init)
    }

    /// Its section of `expected.yaml`.
    var yaml: String {
        guard !isEmpty else { return "" }
        var text = "behaviour:\n"
        for (key, list) in [("rings", rings), ("absent_rings", absentRings)] where !list.isEmpty {
            text += "  \(key):\n" + list.map { "    - {members: \($0)}\n" }.joined()
        }
        if !leaves.isEmpty { text += "  leaves: \(leaves)\n" }
        for (key, list) in [("messages", messages), ("absent_messages", absentMessages)] where !list.isEmpty {
            text += "  \(key): [\(list.map(YAMLText.scalar).joined(separator: ", "))]\n"
        }
        if !crossings.isEmpty { text += "  crossings:\n" + crossings.map { "    - \($0.yaml)\n" }.joined() }
        return text
    }
}
