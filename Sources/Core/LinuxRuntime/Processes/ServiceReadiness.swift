import CLinuxNet
import Glibc

/// Notifies systemd that the service is ready (`Type=notify`, sd_notify(3)), so that dependent units can start.
public enum ServiceReadiness {
    /// Does nothing unless systemd is waiting for the notification.
    public static func announce() {
        guard let path = getenv("NOTIFY_SOCKET") else { return }
        let text = Array("READY=1".utf8)
        // A failure cannot be handled here: systemd reports the start timeout.
        _ = linuxnet_unix_notify(path, text, text.count, 1)
    }
}
