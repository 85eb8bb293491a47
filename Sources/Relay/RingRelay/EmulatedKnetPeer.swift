import EngineKit
import KnetNode
import WireFormat

/// Another node as the local corosync sees it over knet. The relay answers on its behalf, on all links, until the
/// bypass.
public struct EmulatedKnetPeer: Sendable {
    private var host: KnetNode
    private let daemon: UInt16
    /// Whether emulation is off because the real node answers.
    private var isSilent: Bool

    /// Node `node`, which talks to the daemon of node `daemon` at `ends`, one for each of `links`.
    public init(
        node: UInt32,
        daemon: UInt32,
        ends: [Endpoint],
        links: [KnetLinkSettings],
        linkMode: KnetLinkMode = .passive,
        security: KnetSecurity = .none,
        isSilent: Bool,
        salts: some RandomNumberGenerator & Sendable
    ) throws(KnetConfiguration.Failure) {
        self.daemon = UInt16(truncatingIfNeeded: daemon)
        self.isSilent = isSilent
        let configuration = KnetConfiguration(
            hostID: UInt16(truncatingIfNeeded: node),
            peers: [KnetConfiguration.Peer(id: self.daemon, links: ends)],
            links: links,
            linkMode: linkMode,
            security: security
        )
        host = try KnetNode(configuration: configuration, salts: salts)
    }

    /// When `advance` must be called next.
    public var nextDeadline: Instant? { isSilent ? nil : host.nextDeadline }

    /// Handles a datagram from the daemon. The Totem packets in it are reported as `received`.
    public mutating func receive(
        _ datagram: UnsafeRawBufferPointer,
        from source: Endpoint,
        at now: Instant,
        into effects: inout KnetNode.Output
    ) {
        if !isSilent { host.receive(datagram, from: source, arrival: Arrival(), at: now, into: &effects) }
    }

    /// Sends a Totem packet to the daemon.
    public mutating func deliver(_ packet: UnsafeRawBufferPointer, at now: Instant, into effects: inout KnetNode.Output)
    {
        if !isSilent { host.send(packet, to: .host(daemon), at: now, into: &effects) }
    }

    /// Fires the timers that are due.
    public mutating func advance(to now: Instant, into effects: inout KnetNode.Output) {
        if let deadline = nextDeadline, deadline <= now { host.advance(to: now, into: &effects) }
    }

    /// Sends the pings that are due by `limit` early.
    package mutating func pingAhead(until limit: Instant, at now: Instant, into effects: inout KnetNode.Output) {
        if !isSilent { host.pingAhead(until: limit, at: now, into: &effects) }
    }

    /// Stops the emulation so that the real node can answer, or resumes it.
    public mutating func setSilent(_ isSilent: Bool, at now: Instant, into effects: inout KnetNode.Output) {
        guard isSilent != self.isSilent else { return }
        // Either way, the daemon must forget the sequence numbers of the previous sender with this id.
        host.beginAnew(at: now, into: &effects)
        self.isSilent = isSilent
    }

    /// Brings the daemon's links up at once, after a period in which its pings went unanswered.
    public mutating func resume(at now: Instant, into effects: inout KnetNode.Output) {
        if !isSilent { host.resume(at: now, into: &effects) }
    }
}
