import CLinuxNet
import Glibc

/// The capabilities that a program keeps. It drops all others at startup, so that an attacker who took it over with a
/// packet could neither load modules nor inspect other processes.
public struct Privileges: OptionSet, Sendable {
    public let rawValue: UInt64

    public init(rawValue: UInt64) { self.rawValue = rawValue }

    private init(capability: Int) { rawValue = 1 << capability }

    /// Read and write other users' files: configurations, keys and captures may be anywhere (CAP_DAC_OVERRIDE).
    public static let files = Self(capability: 1)
    /// Kill other users' processes (CAP_KILL).
    public static let ending = Self(capability: 5)
    /// Ports below 1024 (CAP_NET_BIND_SERVICE).
    public static let lowPorts = Self(capability: 10)
    /// Addresses, routes, rules, and sockets bound to other hosts' addresses (CAP_NET_ADMIN).
    public static let network = Self(capability: 12)
    /// ARP and raw packets (CAP_NET_RAW).
    public static let frames = Self(capability: 13)
    /// Locked memory (CAP_IPC_LOCK).
    public static let memory = Self(capability: 14)
    /// Read the network namespace of other users' processes (CAP_SYS_PTRACE).
    public static let processes = Self(capability: 19)
    /// Reset the host (CAP_SYS_BOOT).
    public static let reset = Self(capability: 22)
    /// Real-time priority (CAP_SYS_NICE).
    public static let priority = Self(capability: 23)

    /// A ring member needs sockets and real-time priority.
    public static let membership: Self = [.files, .lowPorts, .network, .frames, .memory, .priority]

    /// Drops all other capabilities. Capabilities are per thread, so call this before starting any thread. The limit
    /// also applies to child processes unless `bindsChildren` is false. Returns a warning on failure.
    @discardableResult
    public func keep(bindsChildren: Bool = true) -> String? {
        let result = linuxnet_capabilities_keep(rawValue, bindsChildren ? 1 : 0)
        return result < 0 ? "cannot drop privileges: \(String(cString: strerror(-result)))" : nil
    }
}
