import BridgeConfiguration
import BridgeDecisions
import Bridging
import ClusterTransport
import EngineKit
import Glibc
import LinuxRuntime
import Logging
import Sides
import WireFormat

/// Follows the proxies' addresses on this host.
extension BridgeProcess {
    /// The node addresses that were added the way a bridge adds them, and that a local process has bound. One may be a
    /// coincidence; several belong to another bridge, whose proxies would die if the addresses were removed as
    /// leftovers.
    func addressesInUse() throws(SystemCallError) -> Set<IPAddress> {
        guard !interfaces.legacy.isLoopback, !interfaces.totem.isLoopback else { return [] }
        let present = try NetworkInterface.localAddresses(withoutNetwork: true)
        let endpoints = SideID.allCases.flatMap { side in
            settings.nodes.compactMap { sockets.endpoint(of: $0.id, on: side) }
        }
        let inUse = endpoints.filter { present.contains($0.address) && PortWatch($0).isTaken }
        guard inUse.count < 2 else {
            throw SystemCallError(
                """
                start: a process of this host uses \(inUse.map { "\($0)" }.joined(separator: ", ")). \
                Another bridge runs here, and there must be only one
                """,
                code: EADDRINUSE
            )
        }
        return Set(inUse.map(\.address))
    }

    /// Addresses are still held at exit only if the stop was interrupted.
    func releaseAllAddresses() {
        for address in addresses.releaseAll(at: MonotonicClock.now()) {
            logger.error(
                "\(address) may still be on this host: call the address hook with release, or its node cannot use it"
            )
        }
        for (address, outcome) in addresses.takeOutcomes() {
            if case .stuck(let reason) = outcome { reportStuck(address, reason) }
        }
    }

    private func reportStuck(_ address: IPAddress, _ reason: String) {
        logger.error("\(address) is still on this host: \(reason); remove it manually, or its node cannot use it")
    }

    mutating func apply(
        _ outcome: AddressManager.Outcome,
        of node: UInt32,
        on side: SideID,
        _ address: IPAddress,
        at now: Instant
    ) {
        switch outcome {
        case .held:
            // A proxy gets the addresses of all its networks, or none.
            guard awaitedAddresses.remove(address) != nil,
                !sockets.addresses(of: node, on: side).contains(where: { awaitedAddresses.contains($0.address) })
            else { return }
            do {
                try sockets.open(node, on: side)
                logAddresses(of: node, on: side, are: "held")
                machine.engine.addressHeld(node, on: side, at: now, into: &effects)
            } catch {
                releaseAddresses(of: node, on: side, at: now)
                machine.engine.addressRefused(node, on: side, holder: "\(error)", at: now, into: &effects)
            }
        case .refused(let holder):
            releaseAddresses(of: node, on: side, at: now)
            machine.engine.addressRefused(node, on: side, holder: holder, at: now, into: &effects)
        case .lost(let holder): machine.engine.addressLost(node, on: side, holder: holder, at: now, into: &effects)
        case .stuck(let reason): reportStuck(address, reason)
        case .missing(let reason):
            logger.error("\(reason)")
            missingAddresses[address] = reason
        case .restored:
            logger.info("address \(address) of node \(node) is restored")
            missingAddresses[address] = nil
        }
    }

    mutating func releaseAddresses(of node: UInt32, on side: SideID, at now: Instant) {
        for (address, _) in sockets.addresses(of: node, on: side) {
            addresses.release(address, at: now)
            awaitedAddresses.remove(address)
            missingAddresses[address] = nil
        }
    }

    func logAddresses(of node: UInt32, on side: SideID, are state: String) {
        for (address, _) in sockets.addresses(of: node, on: side) {
            logger.info(
                "address \(address) of node \(node) is \(state)",
                metadata: BridgeLogText.fields(node: node, side: side)
            )
        }
    }
}
