import EngineKit
import WireFormat

/// The settings of a knet host.
public struct KnetConfiguration: Sendable {
    /// Another host.
    public struct Peer: Sendable, Hashable {
        public var id: UInt16
        /// Address and port of each link to it, by the link's number.
        public var links: [Endpoint]

        /// Host `id`, which is reached by `links`.
        public init(id: UInt16, links: [Endpoint]) {
            self.id = id
            self.links = links
        }
    }

    /// Why a configuration is invalid.
    public enum Failure: Error, Hashable, Sendable {
        /// A peer is listed twice, or has this host's id.
        case repeatedHost(UInt16)
        /// A host has no link, more than `linkLimit`, or more than `links` configures.
        case links(host: UInt16, count: Int)
        /// Two links to a host have the same address and port, so their data cannot be distinguished.
        case repeatedEndpoint(host: UInt16, Endpoint)
        /// The MTU is out of range.
        case interfaceMTU(Int)
    }

    /// The maximum number of links between two hosts (KNET_MAX_LINK).
    public static let linkLimit = 8

    /// Id of this host.
    public var hostID: UInt16
    /// The other hosts.
    public var peers: [Peer]
    /// Indexed by link number.
    public var links: [KnetLinkSettings]
    /// How messages are distributed over several links.
    public var linkMode: KnetLinkMode
    /// How packets are protected.
    public var security: KnetSecurity

    /// Host `hostID` among `peers`.
    public init(
        hostID: UInt16,
        peers: [Peer],
        links: [KnetLinkSettings],
        linkMode: KnetLinkMode = .passive,
        security: KnetSecurity = .none
    ) {
        self.hostID = hostID
        self.peers = peers
        self.links = links
        self.linkMode = linkMode
        self.security = security
    }

    /// Host `hostID` among `peers`, whose links are all alike.
    public init(
        hostID: UInt16,
        peers: [Peer],
        timers: KnetTimers,
        security: KnetSecurity = .none,
        interfaceMTU: Int = 1500
    ) {
        let link = KnetLinkSettings(timers: timers, interfaceMTU: interfaceMTU)
        self.init(
            hostID: hostID,
            peers: peers,
            links: Array(repeating: link, count: Self.linkLimit),
            security: security
        )
    }

    func validate() throws(Failure) {
        var known: Set<UInt16> = [hostID]
        for peer in peers {
            guard known.insert(peer.id).inserted else { throw .repeatedHost(peer.id) }
            guard 1...min(Self.linkLimit, max(1, links.count)) ~= peer.links.count, !links.isEmpty else {
                throw .links(host: peer.id, count: peer.links.count)
            }
            for (number, endpoint) in peer.links.enumerated() {
                guard !peer.links[..<number].contains(endpoint) else {
                    throw .repeatedEndpoint(host: peer.id, endpoint)
                }
                try Self.validate(links[number].interfaceMTU, endpoint.address.family)
            }
        }
    }

    static func validate(_ interfaceMTU: Int, _ family: IPAddress.Family) throws(Failure) {
        guard PacketSizes.smallestMTU(family)...PacketSizes.largestMTU ~= interfaceMTU else {
            throw .interfaceMTU(interfaceMTU)
        }
    }
}
