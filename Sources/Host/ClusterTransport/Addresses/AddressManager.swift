import CLinuxNet
import Captures
import EngineKit
import Glibc
import LinuxRuntime
import WireFormat

/// Takes and gives back the addresses of proxies: by itself, through the operator's hook, or by looking whether they are there.
package final class AddressManager {
    /// Who adds and removes addresses.
    package enum Policy {
        /// The manager, over netlink. Needs CAP_NET_ADMIN and CAP_NET_RAW.
        case managed
        /// A program, called with `acquire|release ADDRESS INTERFACE`; exit status 0 means done.
        case hook(String)
        /// Nobody: the operator has put them there.
        case present
    }

    /// What became of an address.
    package enum Outcome: Equatable {
        /// It can be used.
        case held
        /// It cannot be taken; says who has it or what went wrong.
        case refused(String)
        /// Somebody else claims it while it is held.
        case lost(String)
        /// It was to be given back, and that failed: the host may still hold it.
        case stuck(String)
        /// It was held, and is not on this host any more; says what is done about it.
        case missing(String)
        /// One that was missing is there again.
        case restored
    }

    private final class Entry {
        var interface: NetworkInterface
        var stage: Stage
        let token: EventLoop.Token
        /// Its user was told that it is held.
        var isGiven = false
        /// It was given, and is not there at the moment.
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
    /// The Ethernet address under which it asked last.
    private var latestHardware: HardwareAddress?
    private var random = RandomSource(seed: UInt64.random(in: 0 ... .max))
    /// What other hosts have claimed, by Ethernet address.
    private var sightings: [HardwareAddress: Sighting] = [:]

    private static let sightingLimit = 256

    private struct Sighting {
        var addresses: Set<IPAddress> = []
        /// It answers for one of them; otherwise it only asks, as this host does.
        var holdsAny = false
    }

    /// How often a running hook is looked after.
    private static let hookPoll = Interval.milliseconds(50)
    /// How often it is looked whether held addresses are still there: a restart of the network takes them away.
    private static let inspection = Interval.seconds(1)

    /// A manager whose sockets are watched under tokens from `firstToken` up.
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

    /// Whether any address was given to its user.
    package var holdsAny: Bool { entries.values.contains { $0.isGiven } }

    /// A host that has several of the addresses that this manager wants, and has none of, or that asks for them and goes first: it does the same
    /// work, and this manager has to leave it alone. A node's own host has the addresses of one node, and this manager wants one of those.
    package var rival: (hardware: HardwareAddress, addresses: [IPAddress])? {
        guard !holdsAny else { return nil }
        let found = sightings.first { other, sighting in
            // Of two that begin at once the one with the lower Ethernet address stays.
            sighting.addresses.count > 1 && (sighting.holdsAny || other.number < (latestHardware?.number ?? .max))
        }
        return found.map { ($0.key, $0.value.addresses.sorted()) }
    }

    /// Whether an outcome waits to be taken.
    package var hasOutcomes: Bool { !outcomes.isEmpty }

    /// What became of addresses since the last call.
    package func takeOutcomes() -> [(IPAddress, Outcome)] {
        defer { outcomes.removeAll(keepingCapacity: true) }
        return outcomes
    }

    /// Begins to take `address` on `interface` (nil: wherever it is already). The outcome comes through `takeOutcomes`.
    package func acquire(_ address: IPAddress, on interface: NetworkInterface?, at now: Instant) {
        guard entries[address] == nil else { return outcomes.append((address, .held)) }
        do throws(SystemCallError) {
            if address.isLoopback {
                entries[address] = Entry(interface: try NetworkInterface.holding(address).interface, stage: .there, token: token())
                return outcomes.append((address, .held))
            }
            switch policy {
            case .present:
                entries[address] = Entry(interface: try NetworkInterface.holding(address).interface, stage: .there, token: token())
                give(address, at: now)
            case .hook(let program):
                guard let interface else { return outcomes.append((address, .refused("no interface is configured for it"))) }
                let child = try ChildProcess(program, ["acquire", "\(address)", interface.name])
                entries[address] = Entry(interface: interface, stage: .asking(child), token: token())
                polls = now + Self.hookPoll
            case .managed:
                try claim(address, on: interface, at: now)
            }
        } catch {
            outcomes.append((address, .refused(advice(error))))
        }
    }

    /// Tells the user of `address` that it is held, for the first time or again.
    private func give(_ address: IPAddress, at now: Instant) {
        guard let entry = entries[address] else { return }
        if !entry.isGiven { outcomes.append((address, .held)) } else if entry.isMissing { outcomes.append((address, .restored)) }
        entry.isGiven = true
        entry.isMissing = false
        if nextInspection == nil { nextInspection = now + Self.inspection }
        for other in sightings.keys { sightings[other]?.addresses.remove(address) }
    }

    /// What went wrong, and what the operator can do about it.
    private func advice(_ error: any Error) -> String {
        switch (error as? SystemCallError)?.code {
        case EPERM: "\(error); run the bridge with CAP_NET_ADMIN and CAP_NET_RAW, or set addressHook"
        case EADDRNOTAVAIL: "\(error); add it to this host, or set manageAddresses: true"
        default: "\(error)"
        }
    }

    private func claim(_ address: IPAddress, on interface: NetworkInterface?, at now: Instant) throws(SystemCallError) {
        let claim = AddressClaim(at: now, random: RandomSource(seed: random.next()))
        guard let interface, let stage = try claiming(claim, address, on: interface) else {
            return outcomes.append((address, .refused("no Ethernet interface is configured for it")))
        }
        let entry = Entry(interface: stage.interface, stage: stage.stage, token: token())
        try registry.watch(stage.socket.descriptor, as: entry.token)
        entries[address] = entry
    }

    /// What a claim on `interface` needs; nil where there is no Ethernet. The interface is asked for its Ethernet address each time: that of a bond
    /// changes with its active port, and a card can be replaced.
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

    /// Claims an address anew that was given already, or only announces it.
    private func renew(_ entry: Entry, _ claim: AddressClaim, _ address: IPAddress) {
        do throws(SystemCallError) {
            guard let renewed = try claiming(claim, address, on: entry.interface) else { return }
            try registry.watch(renewed.socket.descriptor, as: entry.token)
            entry.interface = renewed.interface
            entry.stage = renewed.stage
        } catch {
            // The interface is not there either: the next inspection tries again.
        }
    }

    /// Looks whether addresses that are held are still there, and takes them anew when they are not.
    private func inspect(at now: Instant) {
        nextInspection = holdsAny ? now + Self.inspection : nil
        guard holdsAny, let present = try? NetworkInterface.localAddresses() else { return }
        var interfaces: [String: NetworkInterface] = [:]
        for (address, entry) in entries where entry.isGiven && !address.isLoopback {
            let name = entry.interface.name
            if interfaces[name] == nil { interfaces[name] = try? NetworkInterface(named: name) }
            if present.contains(address) {
                if entry.isMissing { give(address, at: now) }
                guard case .managed = policy, let interface = interfaces[name], interface.hardwareAddress != entry.interface.hardwareAddress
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
        case .present: "\(address) has disappeared from \(interface): add it to this host again, or set manageAddresses: true"
        }
    }

    private func token() -> EventLoop.Token {
        nextToken += 1
        return EventLoop.Token(rawValue: firstToken + nextToken)
    }

    /// Gives `address` back, whether it is held or still being taken.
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

    /// Whether hooks still run that give addresses back.
    package var isReleasing: Bool { !releases.isEmpty }

    private func remove(_ address: IPAddress, from interface: NetworkInterface) {
        var system = linuxnet_address(address)
        let result = linuxnet_address_change(0, interface.index, &system)
        if result < 0, -result != EADDRNOTAVAIL {
            outcomes.append((address, .stuck(SystemCallError("remove \(address) from \(interface.name)", code: -result).description)))
        }
    }

    /// Removes `address` when an earlier process, which was killed, has left it on `interface`; whether it was there. Its node may have
    /// moved since, and two hosts would answer for it. Only a host address is removed, as this manager adds them, never one with a
    /// network that an operator has configured.
    package func removeLeftover(_ address: IPAddress, from interface: NetworkInterface) -> Bool {
        guard case .managed = policy, !address.isLoopback, entries[address] == nil else { return false }
        var system = linuxnet_address(address)
        return linuxnet_address_change(0, interface.index, &system) == 0
    }

    /// Goes on with `address` where an earlier process, which was killed, has left it on `interface`, and announces it: `acquire` then gives it at
    /// once. For when somebody waits for an answer from there. False when it is not there.
    package func keepLeftover(_ address: IPAddress, on interface: NetworkInterface, at now: Instant) -> Bool {
        guard case .managed = policy, !address.isLoopback, entries[address] == nil,
            (try? NetworkInterface.localAddresses(withoutNetwork: true))?.contains(address) == true
        else { return false }
        let entry = Entry(interface: interface, stage: .there, token: token())
        entry.isGiven = true
        entries[address] = entry
        renew(entry, AddressClaim(announcingAt: now), address)
        if nextInspection == nil { nextInspection = now + Self.inspection }
        return true
    }

    /// Gives back, in an end without order, what is still held; returns what only a hook could give back.
    package func releaseAll(at now: Instant) -> [IPAddress] {
        let held = entries.keys.filter { !$0.isLoopback }
        guard case .hook = policy else {
            for address in held { release(address, at: now) }
            return []
        }
        return held + releases.map(\.address)
    }

    /// Reads the frames that wait under `token`.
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
        // Anybody can make up Ethernet addresses.
        if sightings.count >= Self.sightingLimit { sightings.removeAll() }
        sightings[other, default: Sighting()].addresses.insert(address)
        if holder != nil { sightings[other]?.holdsAny = true }
        registry.forget(socket.descriptor)
        if entry.isGiven {
            entry.stage = .there
            outcomes.append((address, .lost("\(other)")))
        } else {
            entries[address] = nil
            let deed = holder == nil ? "is also probing for it" : "answers for it"
            outcomes.append((address, .refused("\(other) on \(entry.interface.name) \(deed)")))
        }
    }

    /// Lets everything that is due at `now` happen.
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
                guard !entry.isGiven else {
                    // The next inspection tries again.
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
        case .take:
            var system = linuxnet_address(address)
            let result = linuxnet_address_change(1, interface.index, &system)
            // An earlier process of this bridge may have left it there; nobody else answers for it.
            guard result == 0 || -result == EEXIST else { throw SystemCallError("add \(address) to \(interface.name)", code: -result) }
            // On an IPv6 packet socket all traffic would come by: only the probe needed it.
            if address.family == .ipv6 { registry.forget(socket.descriptor) }
            give(address, at: now)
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
                give(address, at: now)
            } else if entry.isGiven {
                // The next inspection asks again.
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
