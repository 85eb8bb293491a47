import Glibc

/// Detects packet captures on this host.
///
/// A segmented datagram appears as one packet in a capture if the interface does the segmentation, as loopback and
/// virtual interfaces do. Datagrams are therefore sent singly while a capture runs.
struct PacketTaps {
    private static let list = "/proc/net/packet"
    /// Sockets that get every packet, sent ones included (ETH_P_ALL).
    private static let everyProtocol = "0003"

    /// The time of the latest check, in seconds.
    private var latest = -1
    private var isRecorded = false

    /// Asks the kernel at most once a second. Without an answer, assumes that a capture is running.
    mutating func exist() -> Bool {
        var time = timespec()
        clock_gettime(CLOCK_MONOTONIC_COARSE, &time)
        if time.tv_sec != latest {
            latest = time.tv_sec
            isRecorded = Self.read().map { Self.names(recorderIn: $0) } ?? true
        }
        return isRecorded
    }

    /// Whether the kernel's list of packet sockets includes a capture socket.
    static func names(recorderIn list: String) -> Bool {
        // sk               RefCnt Type Proto  Iface R Rmem   User   Inode
        list.split(separator: "\n").dropFirst().contains {
            $0.split(separator: " ").dropFirst(3).first == everyProtocol[...]
        }
    }

    /// The first page of the list: few hosts have more than one such socket.
    private static func read() -> String? {
        let file = open(list, O_RDONLY | O_CLOEXEC)
        guard file >= 0 else { return nil }
        defer { close(file) }
        var page = [UInt8](repeating: 0, count: 4096)
        let count = Glibc.read(file, &page, page.count)
        return count < 0 ? nil : String(decoding: page[..<count], as: UTF8.self)
    }
}
