import EngineKit
import WireFormat

/// Engines of one kind that communicate over a virtual network, in virtual time.
///
/// This is the starting point for testing an engine. A test defines the hosts and how the protocol's destinations map
/// to them. It then gives commands, injects faults, and advances time until a condition holds:
///
///     let everyone = Endpoint(IPAddress(ipv4: 0x0A00_00FF), 6809)
///     let cluster = EngineCluster<Beacon>(on: VirtualNetwork(seed: 1), groups: [everyone]) { _, _, _ in [everyone] }
///     for number: UInt32 in 1...3 {
///         cluster.start(Beacon(), on: cluster.addHost(at: [Endpoint(IPAddress(ipv4: 0x0A00_0000 + number), 6809)]))
///     }
///
///     cluster.network.setProfile(LinkProfile(loss: 0.1))              // every tenth datagram is lost
///     cluster.network.setBlocked(true, from: 0, to: 1)                // nothing passes from the first host to the second
///     cluster.network.rule = { _, _, datagram in datagram.count < 64 } // nothing long passes at all
///     cluster.crash(2)
///
///     cluster.command(0) { beacon, now, effects in beacon.greet(at: now, into: &effects) }
///     let isHeard = cluster.run(atMost: .seconds(5)) { cluster[1]?.heard == 1 }
///
/// The same seed gives the same run, always. Hosts count from 0 in the order in which they were added. Clusters of
/// different engines can share one network; then `hosts[0].number` is the number that the network knows a host by, and
/// running one of them runs all.
public final class EngineCluster<Engine: NodeEngine> {
    /// The engines' effects.
    public typealias Output = Effects<Engine.Destination, Engine.Event>

    /// The endpoints and groups that a destination means when `engine`, on a host, sends there.
    public typealias Route = (_ destination: Engine.Destination, _ engine: Engine, _ host: Int) -> [Endpoint]

    /// The network between the hosts.
    public let network: VirtualNetwork
    /// The hosts.
    public private(set) var hosts: [EngineHost<EngineCluster>] = []
    /// Called with each event of a host's engine. Payloads lie in the output.
    public var observer: (_ host: Int, Engine.Event, borrowing Output) -> Void = { _, _, _ in }
    /// The program around an engine. Called once a host's effects have been carried out, to give the engine further
    /// commands.
    public var program: (_ host: Int, inout Engine, Instant, inout Output) -> Void = { _, _, _, _ in }

    private let groups: [Endpoint]
    private let route: Route
    private var addresses: [[Endpoint]] = []

    /// A cluster without hosts.
    /// - Parameters:
    ///   - groups: the group addresses that all hosts receive on, one for each network.
    ///   - route: maps the protocol's destinations to endpoints.
    public init(on network: VirtualNetwork, groups: [Endpoint] = [], route: @escaping Route) {
        self.network = network
        self.groups = groups
        self.route = route
    }

    // MARK: Hosts

    /// Adds a host and returns its number in the cluster. It has an address on each network, and no engine yet.
    public func addHost(at addresses: [Endpoint]) -> Int {
        let host = EngineHost(environment: self, network: network, number: network.hostCount)
        _ = network.attach(host)
        network.takeDown(host.number)
        for (index, group) in groups.enumerated() { network.join(group, host: host.number, network: index) }
        hosts.append(host)
        self.addresses.append(addresses)
        takeAddresses(hosts.count - 1)
        return hosts.count - 1
    }

    /// The engine of a host; nil while it has none.
    public subscript(host: Int) -> Engine? { hosts[host].engine }

    private func takeAddresses(_ host: Int) {
        for (index, address) in addresses[host].enumerated() {
            network.bind(address, to: hosts[host].number, network: index)
        }
    }

    /// Starts a host with `engine`, replacing any earlier one, and runs the engine's timers. The host takes over its
    /// addresses from their current holders.
    public func start(_ engine: Engine, on host: Int) {
        takeAddresses(host)
        hosts[host].start(engine)
        network.rearm(hosts[host].number)
    }

    /// Crashes the engine of a host.
    public func crash(_ host: Int) { hosts[host].crash() }

    /// Takes a host off the network and keeps its engine's state. Its timers stop, and datagrams to it are lost.
    public func suspend(_ host: Int) { network.takeDown(hosts[host].number) }

    /// Resumes a suspended host at the current time, with its timers overdue.
    public func resume(_ host: Int) {
        network.bringUp(hosts[host].number)
        network.rearm(hosts[host].number)
    }

    // MARK: Commands and datagrams

    /// Gives a host's engine a command and carries out its effects, even if the command throws. Nil if the host has no
    /// engine.
    @discardableResult
    public func command<Result, Failure: Error>(
        _ host: Int,
        _ body: (inout Engine, Instant, inout Output) throws(Failure) -> Result
    ) throws(Failure) -> Result? {
        let result = hosts[host].command { engine, now, effects in
            do throws(Failure) {
                return Swift.Result<Result, Failure>.success(try body(&engine, now, &effects))
            } catch {
                return .failure(error)
            }
        }
        return try result?.get()
    }

    /// Delivers a datagram to a host at once, regardless of `source` and the state of the network.
    public func deliver(_ datagram: [UInt8], from source: Endpoint, to host: Int, viaGroup: Bool = false) {
        guard let destination = viaGroup ? groups.first : addresses[host].first else { return }
        datagram.withUnsafeBytes {
            hosts[host].receive($0, from: source, to: destination, viaGroup: viaGroup, on: network)
        }
        network.rearm(hosts[host].number)
    }

    // MARK: Time

    /// The present time.
    public var now: Instant { network.now }

    /// Advances virtual time by `interval`.
    public func run(for interval: Interval) {
        network.run(until: network.now + interval) { _ in }
    }

    /// Runs until `condition` holds, for at most `limit`. Returns whether it holds.
    public func run(atMost limit: Interval, until condition: () -> Bool) -> Bool {
        network.run(atMost: limit, until: condition)
    }
}

extension EngineCluster: EngineEnvironment {
    public func transmit(
        _ datagram: UnsafeRawBufferPointer,
        to destination: Engine.Destination,
        by engine: borrowing Engine,
        on host: EngineHost<EngineCluster>
    ) {
        let index = index(of: host)
        for target in route(destination, copy engine, index) {
            let source = addresses[index][network.number(ofNetworkWith: target)]
            network.transmit(datagram, from: source, host: host.number, to: target)
        }
    }

    public func observe(
        _ event: Engine.Event,
        in effects: borrowing Output,
        by engine: borrowing Engine,
        on host: EngineHost<EngineCluster>
    ) {
        observer(index(of: host), event, effects)
    }

    public func respond(_ engine: inout Engine, into effects: inout Output, on host: EngineHost<EngineCluster>) {
        program(index(of: host), &engine, network.now, &effects)
    }

    public func arrival(at destination: Endpoint, viaGroup: Bool, host: EngineHost<EngineCluster>) -> Arrival {
        Arrival(interface: network.number(ofNetworkWith: destination), viaGroup: viaGroup)
    }

    private func index(of host: EngineHost<EngineCluster>) -> Int {
        // Most clusters have a network of their own.
        if host.number < hosts.count, hosts[host.number] === host { return host.number }
        return hosts.firstIndex { $0 === host } ?? 0
    }
}
