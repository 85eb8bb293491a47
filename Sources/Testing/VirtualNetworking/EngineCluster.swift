import EngineKit
import WireFormat

/// Engines of one kind that talk to each other over a network that is not there, in a time that passes when it is told to.
///
/// This is what a test of an engine starts with. It says who is there and how a destination of the protocol reaches them; then it gives
/// commands, disturbs the network, and lets time pass until something has come true:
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
/// The same seed gives the same run, always. Hosts count from 0 in the order in which they were added. Clusters of different engines can
/// share one network; then `hosts[0].number` is the number that the network knows a host by, and running one of them runs all.
public final class EngineCluster<Engine: NodeEngine> {
    /// What engines want done.
    public typealias Output = Effects<Engine.Destination, Engine.Event>

    /// The endpoints and groups that a destination means when `engine`, on a host, sends there.
    public typealias Route = (_ destination: Engine.Destination, _ engine: Engine, _ host: Int) -> [Endpoint]

    /// The network between the hosts.
    public let network: VirtualNetwork
    /// The hosts.
    public private(set) var hosts: [EngineHost<EngineCluster>] = []
    /// Sees what the engine of a host reports. Payloads lie in the output.
    public var observer: (_ host: Int, Engine.Event, borrowing Output) -> Void = { _, _, _ in }
    /// The program around an engine: called with a host when all that its engine wanted is done, to give it further commands.
    public var program: (_ host: Int, inout Engine, Instant, inout Output) -> Void = { _, _, _, _ in }

    private let groups: [Endpoint]
    private let route: Route
    private var addresses: [[Endpoint]] = []

    /// A cluster without hosts.
    /// - Parameters:
    ///   - groups: where all hosts hear, one for each of the networks between them.
    ///   - route: what the destinations of the protocol mean.
    public init(on network: VirtualNetwork, groups: [Endpoint] = [], route: @escaping Route) {
        self.network = network
        self.groups = groups
        self.route = route
    }

    // MARK: Hosts

    /// Adds a host and tells its number in the cluster. It has an address on each of the networks, and no engine yet.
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
        for (index, address) in addresses[host].enumerated() { network.bind(address, to: hosts[host].number, network: index) }
    }

    /// Starts a host with `engine`, in place of the one that it may have had, and lets the engine's timers run. The host takes its addresses
    /// from whoever has them.
    public func start(_ engine: Engine, on host: Int) {
        takeAddresses(host)
        hosts[host].start(engine)
        network.rearm(hosts[host].number)
    }

    /// Ends the engine of a host without a word.
    public func crash(_ host: Int) { hosts[host].crash() }

    /// Takes a host from the network with its engine as it is: its timers stand still, and what is sent to it is lost.
    public func suspend(_ host: Int) { network.takeDown(hosts[host].number) }

    /// Lets a suspended host go on: it finds the present time, and timers that are long due.
    public func resume(_ host: Int) {
        network.bringUp(hosts[host].number)
        network.rearm(hosts[host].number)
    }

    // MARK: Commands and datagrams

    /// Gives the engine of a host a command and carries out what it wants done, also when the command throws. Nil when the host has no engine.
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

    /// Hands a datagram to a host at once, whoever `source` is and whatever the network is like.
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

    /// Lets time pass.
    public func run(for interval: Interval) {
        network.run(until: network.now + interval) { _ in }
    }

    /// Lets time pass until `condition` holds, `limit` at most; says whether it holds.
    public func run(atMost limit: Interval, until condition: () -> Bool) -> Bool {
        network.run(atMost: limit, until: condition)
    }
}

/// What its hosts ask a cluster.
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
