import CLinuxNet
import Glibc

/// Tells systemd that a service is ready (`Type=notify`, sd_notify(3)), so that others start after it.
public enum ServiceReadiness {
    /// Says so, if this process is a service that is waited for.
    public static func announce() {
        guard let path = getenv("NOTIFY_SOCKET") else { return }
        let text = Array("READY=1".utf8)
        // Nobody could act upon a failure: systemd reports that it has waited in vain.
        _ = linuxnet_unix_notify(path, text, text.count, 1)
    }
}
