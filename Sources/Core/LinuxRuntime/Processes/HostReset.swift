import CLinuxNet

/// An immediate reset of this host, as by a watchdog.
package enum HostReset {
    /// Resets the host without syncing any file system. Returns only if this process lacks the permission.
    package static func now() -> SystemCallError { SystemCallError("reset this host", code: -linuxnet_host_reset()) }
}
