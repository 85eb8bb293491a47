/// Whether the kernel is to hand over datagrams together (`DatagramSocket.receiveTogether`): not while somebody records on this host, where it
/// would put them together before the recorder sees them.
struct JointReception {
    private var taps = PacketTaps()
    private var isWanted = false

    /// What it has changed to since the last question; nil when nothing has.
    mutating func change() -> Bool? {
        guard taps.exist() == isWanted else { return nil }
        isWanted.toggle()
        return isWanted
    }
}
