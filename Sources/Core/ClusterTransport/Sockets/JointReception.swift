/// Decides whether the kernel may coalesce received datagrams (`DatagramSocket.receiveTogether`). It may not during a
/// packet capture on this host, which would record them already coalesced.
struct JointReception {
    private var taps = PacketTaps()
    private var isWanted = false

    /// The new setting if it has changed since the last call, otherwise nil.
    mutating func change() -> Bool? {
        guard taps.exist() == isWanted else { return nil }
        isWanted.toggle()
        return isWanted
    }
}
