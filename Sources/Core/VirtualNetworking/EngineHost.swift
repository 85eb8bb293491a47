import EngineKit
import WireFormat

/// The environment of a simulated cluster's engines. It knows addresses, records events and draws no random numbers.
public protocol EngineEnvironment: AnyObject {
    /// The engine that runs on each host.
    associatedtype Engine: NodeEngine

    /// Puts a datagram of `engine` on the network.
    func transmit(
        _ datagram: UnsafeRawBufferPointer,
        to destination: Engine.Destination,
        by engine: borrowing Engine,
        on host: EngineHost<Self>
    )

    /// Records an event of `engine`.
    func observe(
        _ event: Engine.Event,
        in effects: borrowing Effects<Engine.Destination, Engine.Event>,
        by engine: borrowing Engine,
        on host: EngineHost<Self>
    )

    /// Called after every call of `engine`, once its effects have been carried out.
    func settle(_ engine: inout Engine, on host: EngineHost<Self>)

    /// Called after `settle`: the program around `engine` gives it commands that follow from what it reported.
    func respond(
        _ engine: inout Engine,
        into effects: inout Effects<Engine.Destination, Engine.Event>,
        on host: EngineHost<Self>
    )

    /// How a datagram that was sent to `destination` reached `host`.
    func arrival(at destination: Endpoint, viaGroup: Bool, host: EngineHost<Self>) -> Arrival
}

extension EngineEnvironment {
    public func settle(_ engine: inout Engine, on host: EngineHost<Self>) {}

    public func respond(
        _ engine: inout Engine,
        into effects: inout Effects<Engine.Destination, Engine.Event>,
        on host: EngineHost<Self>
    ) {}
}

/// A host that runs one engine.
public final class EngineHost<Environment: EngineEnvironment>: SimulatedHost {
    /// Its number on the network.
    public let number: Int
    /// How often it was started; 0 before the first time.
    public private(set) var incarnation = 0
    /// The engine while the host is up.
    public private(set) var engine: Environment.Engine?

    private unowned let environment: Environment

    /// Unowned, because the network owns its hosts.
    private unowned let network: VirtualNetwork

    private var effects = Effects<Environment.Engine.Destination, Environment.Engine.Event>(capacity: 4096)

    /// A host without an engine on `network`.
    public init(environment: Environment, network: VirtualNetwork, number: Int) {
        self.environment = environment
        self.network = network
        self.number = number
    }

    public var nextDeadline: Instant? { ask(&engine) { $0?.nextDeadline } }

    /// Starts the host with a new engine.
    public func start(_ engine: Environment.Engine) {
        incarnation += 1
        self.engine = engine
        network.bringUp(number)
    }

    /// Crashes the engine.
    public func crash() {
        engine = nil
        network.takeDown(number)
    }

    /// Gives the engine a command and carries out its effects. Nil while the host is down or paused.
    @discardableResult
    public func command<Result>(
        _ body: (
            inout Environment.Engine, Instant, inout Effects<Environment.Engine.Destination, Environment.Engine.Event>
        ) -> Result
    ) -> Result? {
        guard !network.isPaused(number), let result = engine?.run({ body(&$0, network.now, &effects) }) else {
            return nil
        }
        carryOut()
        network.rearm(number)
        return result
    }

    public func receive(
        _ datagram: UnsafeRawBufferPointer,
        from source: Endpoint,
        to destination: Endpoint,
        viaGroup: Bool,
        on network: VirtualNetwork
    ) {
        let arrival = environment.arrival(at: destination, viaGroup: viaGroup, host: self)
        engine?.receive(datagram, from: source, arrival: arrival, at: network.now, into: &effects)
        carryOut()
    }

    public func advance(on network: VirtualNetwork) {
        engine?.advance(to: network.now, into: &effects)
        carryOut()
    }

    private func carryOut() {
        while !effects.isEmpty { carryOutOnce() }
        effects.removeAll()
    }

    private func carryOutOnce() {
        guard let engine else { return effects.removeAll() }
        for effect in effects.effects {
            switch effect {
            case .transmit(let range, to: let destination):
                effects.withBytes(range) { environment.transmit($0, to: destination, by: engine, on: self) }
            case .event(let event):
                environment.observe(event, in: effects, by: engine, on: self)
            }
        }
        effects.removeAll()
        self.engine?.run {
            environment.settle(&$0, on: self)
            environment.respond(&$0, into: &effects, on: self)
        }
    }
}

extension NodeEngine {
    /// Calls `body` with the engine in place, without a copy.
    fileprivate mutating func run<Result>(_ body: (inout Self) -> Result) -> Result { body(&self) }
}
