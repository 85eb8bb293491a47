/// A fault of one machine, which leaves all others healthy.
package enum HostFault: CaseIterable, Sendable {
    case power
    /// Its fence device loses power too.
    case powerAndDevice
    /// Its processes stop, while its kernel answers pings.
    case hang
    /// It receives no UDP.
    case deaf
    case cable
    /// It receives nothing on the ring's port.
    case ringPort
    case corosyncCrash
    /// It loses the network of the bridge, and keeps the ring's second link.
    case firstLink
    /// It loses contact with the machine before it, and nobody can tell which of the two is at fault.
    case path

    /// Those that a legacy node can have.
    static let general: [HostFault] = [.power, .powerAndDevice, .hang, .deaf, .cable]

    /// Whether a bridge on that machine hears no legacy node.
    var cutsOffBridge: Bool { [.deaf, .cable, .firstLink].contains(self) }
}
