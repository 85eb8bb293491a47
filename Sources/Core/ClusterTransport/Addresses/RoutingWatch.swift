import CLinuxNet
import LinuxRuntime

/// Detects changes to this host's routing: rules, routes, addresses or interfaces.
public final class RoutingWatch: Sendable {
    /// Becomes readable after a change.
    package let changes: FileDescriptor

    public init() throws(SystemCallError) {
        changes = FileDescriptor(
            owning: try SystemCallError.check(linuxnet_routing_watch(), "watch for routing changes")
        )
    }

    /// Whether the routing changed since the last call, also through this process. Costs one system call if it did not.
    public var hasChanged: Bool { linuxnet_routing_has_changed(changes.number) != 0 }
}
