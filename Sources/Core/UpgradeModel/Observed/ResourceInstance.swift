/// A resource, or one instance of a clone, on a node.
public struct ResourceInstance: Codable, Sendable, Hashable {
    package var resource: String
    package var node: String
    /// False while it starts, stops or has failed.
    package var isRunning = true
    package var isClone = false
    package var isPromoted = false
    package var isFenceDevice = false
    /// Its bundle and agent. Each replica of a bundle has resources with ids of their own, which share this.
    package var bundlePart: String?

    package init(_ resource: String, on node: String) {
        self.resource = resource
        self.node = node
    }

    /// The same for the instances that stand in for each other.
    package var family: String { bundlePart ?? resource }

    /// Whether its users notice when it moves.
    package var isService: Bool { !isFenceDevice && (!isClone || isPromoted) }
}
