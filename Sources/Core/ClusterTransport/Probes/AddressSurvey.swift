import Captures
import EngineKit
import LinuxRuntime
import WireFormat

/// Finds the hosts that have an address. Needs CAP_NET_RAW.
package enum AddressSurvey {
    /// The Ethernet addresses of the other hosts that answer for each of `addresses` within `timeout`. Nil if the
    /// interface has no Ethernet address, so that probing is impossible.
    package static func holders(
        of addresses: [IPAddress],
        on interface: NetworkInterface,
        timeout: Interval = .milliseconds(600)
    ) throws(SystemCallError) -> [IPAddress: Set<HardwareAddress>]? {
        guard let hardware = interface.hardwareAddress, !interface.isLoopback, let family = addresses.first?.family
        else { return nil }
        let socket = try PacketSocket(on: interface, type: family == .ipv4 ? EtherType.arp : EtherType.ipv6)
        let frames = addresses.map { AddressFrames(address: $0, hardware: hardware) }
        for each in frames {
            guard let probe = try? each.probe() else { continue }
            try socket.send(probe)
        }
        var holders = Dictionary(uniqueKeysWithValues: addresses.map { ($0, Set<HardwareAddress>()) })
        let end = MonotonicClock.now() + timeout
        while PortSurvey.wait(for: socket.descriptor.number, until: end) {
            socket.receive { frame in
                for each in frames {
                    if let claimant = each.claimant(in: frame) { holders[each.address]?.insert(claimant) }
                }
            }
        }
        return holders
    }
}
