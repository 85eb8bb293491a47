/// A fault of one machine, which leaves all others healthy.
enum HostFault: Sendable {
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
    /// Its firewall drops what it sends to the ring's port.
    case ringPortOut
    /// A switch does, so that the sender gets no error.
    case ringPortAtSwitch
    /// It receives nothing on cman's port, sends nothing to it, or neither.
    case cmanPort, cmanPortOut, cmanPortBoth
    /// Its packets do not reach the first legacy node.
    case legacyPath
    /// The same as `cmanPort` and `cmanPortOut`, for the heartbeats.
    case pairPort, pairPortOut

    /// Those that a legacy node can have.
    static let general: [HostFault] = [.power, .powerAndDevice, .hang, .deaf, .cable]
    /// Those that a seed draws for an upgraded node.
    static let drawn = general + [.ringPort, .corosyncCrash, .firstLink, .path]
    /// Those that pure Pacemaker does not notice, so that they must cost nothing.
    static let harmless: [HostFault] = [
        .cmanPort, .cmanPortOut, .cmanPortBoth, .legacyPath, .pairPort, .pairPortOut,
    ]

    /// Whether a bridge on that machine hears no legacy node.
    var cutsOffBridge: Bool { [.deaf, .cable, .firstLink].contains(self) }
}
