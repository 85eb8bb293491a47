import CLinuxNet
import Captures
import EngineKit
import Glibc
import LinuxRuntime
import WireFormat

/// Acquires and releases the proxies' addresses: over netlink, through the operator's hook, or by checking that they
/// are already configured.
package final class AddressManager {
    /// How addresses are added and removed.
    package enum Policy {
        /// By the manager, over netlink. Needs CAP_NET_ADMIN and CAP_NET_RAW.
        case managed
        /// By a program, called with `acquire|release ADDRESS INTERFACE`; exit status 0 means success.
        case hook(String)
        /// Not at all: the operator has configured them.
        case present
    }

    /// A change in the state of an address.
    package enum Outcome: Equatable {
        /// The address can be used.
        case held
        /// The address cannot be acquired. The text names its holder or the error.
        case refused(String)
        /// Another host claims the address while this host holds it.
        case lost(String)
        /// The release failed, so this host may still hold the address.
        case stuck(String)
        /// A held address has disappeared from this host. The text gives the remedy.
        case missing(String)
        /// A missing address is back.
        case restored
    }

    private final class Entry {
        var interface: NetworkInterface
        var stage: Stage
        let token: EventLoop.Token
        /// `held` has been reported to the caller.
        var isReported = false
        /// The address was reported as held, but is currently not configured.
        var isMissing = false

        init(interface: NetworkInterface, stage: Stage, token: EventLoop.Token) {
            self.interface = interface
            self.stage = stage
            self.token = token
        }
    }

    private enum Stage {
        case claiming(AddressClaim, AddressFrames, PacketSocket)
        case asking(ChildProcess)
        case there
    }

    private let policy: Policy
    private let registry: EventLoop.Registry
    private let firstToken: UInt64
    private var nextToken: UInt64 = 0
    private var entries: [IPAddress: Entry] = [:]
    private var releases: [(address: IPAddress, hook: ChildProcess)] = []
    private var outcomes: [(IPAddress, Outcome)] = []
    private var polls: Instant?
    private var nextInspection: Instant?
    /// The Ethernet address used for the latest probe.
    private var latestHardware: HardwareAddress?
    private var random = RandomSource(seed: UInt64.random(in: 0 ... .max))
    /// The addresses that other hosts have claimed, by Ethernet address.
    private var sightings: [HardwareAddress: Sighting] = [:]

    private static let sightingLimit = 256

    private struct Sighting {
        var addresses: Set<IPAddress> = []
        /// The host answers for one of the addresses, rather than only probing for them.
        var holdsAny = false
    }

    /// The interval at which a running hook is polled.
    private static let hookPoll = Interval.milliseconds(50)
    /// The interval for checking that held addresses are still configured: a network restart removes them.
    private static let inspection = Interval.seconds(1)

    /// The manager registers its sockets with tokens from `firstToken` up.
    package init(policy: Policy, registry: EventLoop.Registry, firstToken: UInt64) {
        self.policy = policy
        self.registry = registry
        self.firstToken = firstToken
    }

    /// When `advance` must be called next.
    package var nextDeadline: Instant? {
        var earliest = polls
        if let nextInspection, earliest.map({ nextInspection < $0 }) ?? true { earliest = nextInspection }
        for entry in entries.values {
            guard case .claiming(let claim, _, _) = entry.stage, let deadline = claim.nextDeadline else { continue }
            if earliest.map({ deadline < $0 }) ?? true { earliest = deadline }
        }
        return earliest
    }

    /// Whether any address has been reported as held.
    package var holdsAny: Bool { entries.values.contains { $0.isReported } }

    /// Another bridge that this one must yield to: while this manager holds no address, a host that holds several of
    /// the wanted addresses, or probes for them and wins the tie. A node's own host does not match, because this
    /// manager wants only one address of each node.
    package var rival: (hardware: HardwareAddress, addresses: [IPAddress])? {
        guard !holdsAny else { return nil }
        let found = sightings.first { other, sighting in
            // If two bridges start together, the one with the lower Ethernet address wins.
            sighting.addresses.count > 1 && (sighting.holdsAny || other.number < (latestHardware?.number ?? .max))
        }
        return found.map { ($0.key, $0.value.addresses.sorted()) }
    }

    package var hasOutcomes: Bool { !outcomes.isEmpty }

    /// Returns and clears the outcomes since the last call.
    package func takeOutcomes() -> [(IPAddress, Outcome)] {
        defer { outcomes.removeAll(keepingCapacity: true) }
        return outcomes
    }

    /// Starts to acquire `address` on `interface` (nil: the interface that already has it). `takeOutcomes` reports the
    /// result. `isUrgent` shortens the probing to a tenth of a second.
    package func acquire(_ address: IPAddress, on interface: NetworkInterface?, isUrgent: Bool = false, at now: Instant)
    {
        guard entries[address] == nil else { return outcomes.append((address, .held)) }
        do throws(SystemCallError) {
            if address.isLoopback {
                entries[address] = Entry(
                    interface: try NetworkInterface.holding(address).interface,
                    stage: .there,
                    token: token()
                )
                return outcomes.append((address, .held))
            }
            switch policy {
            case .present:
                entries[address] = Entry(
                    interface: try NetworkInterface.holding(address).interface,
                    stage: .there,
                    token: token()
                )
                reportHeld(address, at: now)
            case .hook(let program):
                guard let interface else {
                    return outcomes.append((address, .refused("no interface is configured for it")))
                }
                let child = try ChildProcess(program, ["acquire", "\(address)", interface.name])
                entries[address] = Entry(interface: interface, stage: .asking(child), token: token())
                polls = now + Self.hookPoll
            case .managed:
                let jitter = RandomSource(seed: random.next())
                let claim = isUrgent ? AddressClaim(urgentlyAt: now) : AddressClaim(at: now, random: jitter)
                try begin(claim, address, on: interface)
            }
        } catch {
            outcomes.append((address, .refused(advice(error))))
        }
    }

    /// Reports `address` as held, or as restored.
    private func reportHeld(_ address: IPAddress, at now: Instant) {
        guard let entry = entries[address] else { return }
        if !entry.isReported {
            outcomes.append((address, .held))
        } else if entry.isMissing {
            outcomes.append((address, .restored))
        }
        entry.isReported = true
        entry.isMissing = false
        if nextInspection == nil { nextInspection = now + Self.inspection }
        for other in sightings.keys { sightings[other]?.addresses.remove(address) }
    }

    /// The error text with a remedy for the operator.
    private func advice(_ error: any Error) -> String {
        switch (error as? SystemCallError)?.code {
        case EPERM: "\(error); run the bridge with CAP_NET_ADMIN and CAP_NET_RAW, or set addressHook"
        case EADDRNOTAVAIL: "\(error); add it to this host, or set manageAddresses: true"
        default: "\(error)"
        }
    }

    private func begin(_ claim: AddressClaim, _ address: IPAddress, on interface: NetworkInterface?)
        throws(SystemCallError)
    {
        guard let interface, let stage = try claiming(claim, address, on: interface) else {
            return outcomes.append((address, .refused("no Ethernet interface is configured for it")))
        }
        let entry = Entry(interface: stage.interface, stage: stage.stage, token: token())
        try registry.watch(stage.socket.descriptor, as: entry.token)
        entries[address] = entry
    }

    /// Prepares a claim on `interface`; nil if it has no Ethernet address. That address is queried each time, because a
    /// bond's changes with its active port and a card can be replaced.
    private func claiming(
        _ claim: AddressClaim,
        _ address: IPAddress,
        on interface: NetworkInterface
    ) throws(SystemCallError) -> (interface: NetworkInterface, stage: Stage, socket: PacketSocket)? {
        let present = try NetworkInterface(named: interface.name)
        guard let hardware = present.hardwareAddress else { return nil }
        latestHardware = hardware
        let socket = try PacketSocket(on: present, type: address.family == .ipv4 ? EtherType.arp : EtherType.ipv6)
        return (present, .claiming(claim, AddressFrames(address: address, hardware: hardware), socket), socket)
    }

    /// Claims or announces again an address that was already reported as held.
    private func renew(_ entry: Entry, _ claim: AddressClaim, _ address: IPAddress) {
        do throws(SystemCallError) {
            guard let renewed = try claiming(claim, address, on: entry.interface) else { return }
            try registry.watch(renewed.socket.descriptor, as: entry.token)
            entry.interface = renewed.interface
            entry.stage = renewed.stage
        } catch {
            // The interface is gone too: the next inspection retries.
        }
    }

    /// Checks that the held addresses are still configured, and reacquires the missing ones.
    private func inspect(at now: Instant) {
        nextInspection = holdsAny ? now + Self.inspection : nil
        guard holdsAny, let present = try? NetworkInterface.localAddresses() else { return }
        var interfaces: [String: NetworkInterface] = [:]
        for (address, entry) in entries where entry.isReported && !address.isLoopback {
            let name = entry.interface.name
            if interfaces[name] == nil { interfaces[name] = try? NetworkInterface(named: name) }
            if present.contains(address) {
                if entry.isMissing { reportHeld(address, at: now) }
                guard case .managed = policy, let interface = interfaces[name],
                    interface.hardwareAddress != entry.interface.hardwareAddress
                else { continue }
                renew(entry, AddressClaim(announcingAt: now), address)
                continue
            }
            if !entry.isMissing {
                entry.isMissing = true
                outcomes.append((address, .missing(loss(of: address, from: name))))
            }
            guard interfaces[name] != nil else { continue }
            switch (policy, entry.stage) {
            case (.managed, .claiming(let claim, _, _)) where claim.isProbing: break
            case (.managed, _): renew(entry, AddressClaim(at: now, random: RandomSource(seed: random.next())), address)
            case (.hook, .asking): break
            case (.hook(let program), _):
                guard let child = try? ChildProcess(program, ["acquire", "\(address)", name]) else { continue }
                entry.stage = .asking(child)
                polls = now + Self.hookPoll
            case (.present, _): break
            }
        }
    }

    private func loss(of address: IPAddress, from interface: String) -> String {
        switch policy {
        case .managed, .hook: "\(address) has disappeared from \(interface): restoring it"
        case .present:
            "\(address) has disappeared from \(interface): add it to this host again, or set manageAddresses: true"
        }
    }

    private func token() -> EventLoop.Token {
        nextToken += 1
        return EventLoop.Token(rawValue: firstToken + nextToken)
    }

    /// Releases `address`, whether it is held or still being acquired.
    package func release(_ address: IPAddress, at now: Instant) {
        guard let entry = entries.removeValue(forKey: address), !address.isLoopback else { return }
        switch (policy, entry.stage) {
        case (.managed, .claiming(let claim, _, let socket)):
            registry.forget(socket.descriptor)
            if case .held = claim.state { remove(address, from: entry.interface) }
        case (.managed, _): remove(address, from: entry.interface)
        case (.hook(let program), _):
            do throws(SystemCallError) {
                releases.append((address, try ChildProcess(program, ["release", "\(address)", entry.interface.name])))
                polls = now + Self.hookPoll
            } catch {
                outcomes.append((address, .stuck(error.description)))
            }
        case (.present, _): break
        }
    }

    /// Whether release hooks are still running.
    package var isReleasing: Bool { !releases.isEmpty }

    private func remove(_ address: IPAddress, from interface: NetworkInterface) {
        var system = linuxnet_address(address)
        let result = linuxnet_address_change(0, interface.index, &system)
        if result < 0, -result != EADDRNOTAVAIL {
            outcomes.append(
                (
                    address,
                    .stuck(SystemCallError("remove \(address) from \(interface.name)", code: -result).description)
                )
            )
        }
    }

    /// Removes `address` if a killed process left it on `interface`, and returns whether it was there. Its node may
    /// have been upgraded since, and two hosts would then answer for it. Only host addresses, which this manager adds,
    /// are removed, never one that an operator configured with a network prefix.
    package func removeLeftover(_ address: IPAddress, from interface: NetworkInterface) -> Bool {
        guard case .managed = policy, !address.isLoopback, entries[address] == nil else { return false }
        var system = linuxnet_address(address)
        return linuxnet_address_change(0, interface.index, &system) == 0
    }

    /// Adopts and announces `address` if a killed process left it on `interface`, so that `acquire` succeeds at once.
    /// Use it when a peer is waiting for a reply from that address. Returns false if the address is not there.
    package func keepLeftover(_ address: IPAddress, on interface: NetworkInterface, at now: Instant) -> Bool {
        guard case .managed = policy, !address.isLoopback, entries[address] == nil,
            (try? NetworkInterface.localAddresses(withoutNetwork: true))?.contains(address) == true
        else { return false }
        let entry = Entry(interface: interface, stage: .there, token: token())
        entry.isReported = true
        entries[address] = entry
        renew(entry, AddressClaim(announcingAt: now), address)
        if nextInspection == nil { nextInspection = now + Self.inspection }
        return true
    }

    /// Releases all addresses in an unclean shutdown. Returns those that only a hook could release.
    package func releaseAll(at now: Instant) -> [IPAddress] {
        let held = entries.keys.filter { !$0.isLoopback }
        guard case .hook = policy else {
            for address in held { release(address, at: now) }
            return []
        }
        return held + releases.map(\.address)
    }

    /// Reads the pending frames of the socket registered as `token`.
    package func ready(_ token: EventLoop.Token) {
        guard let (address, entry) = entries.first(where: { $0.value.token == token }),
            case .claiming(let claim, let frames, let socket) = entry.stage
        else { return }
        var holder: HardwareAddress?
        var prober: HardwareAddress?
        socket.receive { frame in
            holder = holder ?? frames.claimant(in: frame)
            if claim.isProbing { prober = prober ?? frames.prober(in: frame) }
        }
        guard let other = holder ?? prober else { return }
        // Ethernet addresses can be spoofed, so the table must be bounded.
        if sightings.count >= Self.sightingLimit { sightings.removeAll() }
        sightings[other, default: Sighting()].addresses.insert(address)
        if holder != nil { sightings[other]?.holdsAny = true }
        registry.forget(socket.descriptor)
        if entry.isReported {
            entry.stage = .there
            outcomes.append((address, .lost("\(other)")))
        } else {
            entries[address] = nil
            let conflict = holder == nil ? "is also probing for it" : "answers for it"
            outcomes.append((address, .refused("\(other) on \(entry.interface.name) \(conflict)")))
        }
    }

    /// Runs the timers that are due at `now`.
    package func advance(to now: Instant) {
        for (address, entry) in entries {
            guard case .claiming(var claim, let frames, let socket) = entry.stage else { continue }
            let actions = claim.advance(to: now)
            guard !actions.isEmpty else { continue }
            entry.stage = .claiming(claim, frames, socket)
            do {
                for action in actions { try perform(action, address, frames, socket, entry.interface, at: now) }
            } catch {
                registry.forget(socket.descriptor)
                guard !entry.isReported else {
                    // The next inspection retries.
                    entry.stage = .there
                    continue
                }
                entries[address] = nil
                outcomes.append((address, .refused(advice(error))))
            }
        }
        pollHooks(at: now)
        if let due = nextInspection, due <= now { inspect(at: now) }
    }

    private func perform(
        _ action: AddressClaim.Action,
        _ address: IPAddress,
        _ frames: AddressFrames,
        _ socket: PacketSocket,
        _ interface: NetworkInterface,
        at now: Instant
    ) throws {
        switch action {
        case .probe: try socket.send(try frames.probe())
        case .announce: try socket.send(try frames.announcement())
        case .acquire:
            var system = linuxnet_address(address)
            let result = linuxnet_address_change(1, interface.index, &system)
            // An earlier process of this bridge may have left the address behind; no other host answers for it.
            guard result == 0 || -result == EEXIST else {
                throw SystemCallError("add \(address) to \(interface.name)", code: -result)
            }
            // An IPv6 packet socket receives all IPv6 traffic, and only probing needs it.
            if address.family == .ipv6 { registry.forget(socket.descriptor) }
            reportHeld(address, at: now)
        }
    }

    private func pollHooks(at now: Instant) {
        guard let due = polls, due <= now else { return }
        var isBusy = false
        for (address, entry) in entries {
            guard case .asking(let child) = entry.stage else { continue }
            guard let status = child.exitStatus() else {
                isBusy = true
                continue
            }
            if status == 0 {
                entry.stage = .there
                reportHeld(address, at: now)
            } else if entry.isReported {
                // The next inspection runs the hook again.
                entry.stage = .there
            } else {
                entries[address] = nil
                outcomes.append((address, .refused("the address hook exited with status \(status)")))
            }
        }
        releases.removeAll { address, hook in
            guard let status = hook.exitStatus() else { return false }
            if status != 0 { outcomes.append((address, .stuck("the address hook exited with status \(status)"))) }
            return true
        }
        polls = isBusy || !releases.isEmpty ? now + Self.hookPoll : nil
    }
}
