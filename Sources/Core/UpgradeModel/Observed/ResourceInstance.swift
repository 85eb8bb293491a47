/// A resource, or one instance of a clone, on a node.
public struct ResourceInstance: Codable, Sendable, Hashable {
    package var resource: String
    package var node: String
    /// False while it starts, stops or has failed.
    package var isRunning = true
    package var isClone = false
    package var isPromoted = false
    package var isFenceDevice = false

    package init(_ resource: String, on node: String) {
        self.resource = resource
        self.node = node
    }

    /// Whether its users notice when it moves.
    package var isService: Bool { !isFenceDevice && (!isClone || isPromoted) }
}
