import CLinuxNet
import LinuxRuntime

/// Tells whether anybody has changed this host's routing: rules, routes, addresses or interfaces.
public final class RoutingWatch: Sendable {
    /// Can be read after a change.
    package let changes: FileDescriptor

    /// Watches from now on.
    public init() throws(SystemCallError) {
        changes = FileDescriptor(owning: try SystemCallError.check(linuxnet_routing_watch(), "watch for routing changes"))
    }

    /// Whether there was a change since this was asked last, this process's own included. One system call when there was none.
    public var hasChanged: Bool { linuxnet_routing_has_changed(changes.number) != 0 }
}
