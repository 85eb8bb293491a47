import CLinuxNet
import Glibc

/// What root may do and a program of this host goes on needing. Everything else is given up when it starts: whoever took it over by a packet
/// could neither load modules nor look into other programs.
public struct Privileges: OptionSet, Sendable {
    public let rawValue: UInt64

    public init(rawValue: UInt64) { self.rawValue = rawValue }

    private init(capability: Int) { rawValue = 1 << capability }

    /// Read and write files of other users: configurations, keys and recordings may lie anywhere (CAP_DAC_OVERRIDE).
    public static let files = Self(capability: 1)
    /// End processes of other users (CAP_KILL).
    public static let ending = Self(capability: 5)
    /// Ports below 1024 (CAP_NET_BIND_SERVICE).
    public static let lowPorts = Self(capability: 10)
    /// Addresses, routes, rules and sockets for the addresses of others (CAP_NET_ADMIN).
    public static let network = Self(capability: 12)
    /// ARP and packets of one's own making (CAP_NET_RAW).
    public static let frames = Self(capability: 13)
    /// Locked memory (CAP_IPC_LOCK).
    public static let memory = Self(capability: 14)
    /// See which network another user's processes are in (CAP_SYS_PTRACE).
    public static let processes = Self(capability: 19)
    /// Reset the host (CAP_SYS_BOOT).
    public static let reset = Self(capability: 22)
    /// Real-time priority (CAP_SYS_NICE).
    public static let priority = Self(capability: 23)

    /// What a member needs: sockets and priority.
    public static let membership: Self = [.files, .lowPorts, .network, .frames, .memory, .priority]

    /// Keeps these, as far as this process has them. Threads have their own, so that it has to happen before there are others. Programs that
    /// this one starts can have no more either, unless `bindsChildren` is false. Returns what could not be done, for a warning.
    @discardableResult
    public func keep(bindsChildren: Bool = true) -> String? {
        let result = linuxnet_capabilities_keep(rawValue, bindsChildren ? 1 : 0)
        return result < 0 ? "cannot drop privileges: \(String(cString: strerror(-result)))" : nil
    }
}
