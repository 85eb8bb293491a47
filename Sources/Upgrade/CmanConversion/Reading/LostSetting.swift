import Configuration

/// What it costs that the conversion has not read an attribute.
enum LostSetting {
    /// Nil if it was turned off, or has no known effect on the services.
    static func cost(of attribute: String, _ value: String, in element: String) -> String? {
        guard RgmanagerValue.isOn(value) || RgmanagerValue.number(value) > 0 || attribute == "status_program" else {
            return nil
        }
        return switch (element, attribute) {
        case (_, "__max_failures"): "the first failed check already starts a recovery"
        case (_, "nfslock"): "NFS clients lose their locks in a failover, unless the service has an <nfsserver>"
        case (_, "nfsrestart"): "an NFS server that keeps the file system busy makes its stop fail"
        case ("netfs", "no_unmount"): "the share is unmounted wherever the service does not run"
        case ("vm", "no_kill"): "a virtual machine that does not shut down in time is destroyed"
        case ("vm", "status_program"): "a virtual machine that hangs is no longer recovered"
        case ("fence_daemon", "post_fail_delay"): "a lost node is fenced at once, even while it writes a crash dump"
        case ("fence_daemon", "clean_start"): "a node that is absent when the cluster starts is fenced"
        default: nil
        }
    }
}
