import EngineKit
import VirtualNetworking

/// A fault, or the end of one.
public enum Fault: Sendable, Hashable {
    /// A host crashes.
    case crash(host: Int)
    /// A crashed host restarts with its stored state.
    case restart(host: Int)
    /// A host is paused (SIGSTOP).
    case pause(host: Int)
    /// A paused host resumes.
    case resume(host: Int)
    /// Nothing passes between the hosts of the set and the others.
    case isolate(hosts: Set<Int>)
    /// Nothing passes in one direction.
    case block(from: Int, to: Int)
    /// Nothing passes on one of several networks.
    case cut(network: Int)
    /// Every link behaves like this.
    case links(LinkProfile)
    /// One direction behaves like this.
    case link(LinkProfile, from: Int, to: Int)
    /// All partitions and packet loss end.
    case heal
}

extension Fault: CustomStringConvertible {
    public var description: String {
        switch self {
        case .crash(let host): "crash host \(host)"
        case .restart(let host): "restart host \(host)"
        case .pause(let host): "pause host \(host)"
        case .resume(let host): "resume host \(host)"
        case .isolate(let hosts): "isolate hosts \(hosts.sorted())"
        case .block(let from, let to): "block \(from) -> \(to)"
        case .cut(let network): "cut network \(network)"
        case .links(let profile): "links: \(profile)"
        case .link(let profile, let from, let to): "link \(from) -> \(to): \(profile)"
        case .heal: "heal the network"
        }
    }
}

extension VirtualNetwork {
    /// Applies `fault` to links and running hosts. The owner of the engines handles crashes and restarts.
    public func apply(_ fault: Fault) {
        switch fault {
        case .crash, .restart: break
        case .pause(let host): pause(host)
        case .resume(let host): resume(host)
        case .isolate(let hosts): isolate(hosts)
        case .block(let from, let to): setBlocked(true, from: from, to: to)
        case .cut(let network): cut(network: network)
        case .links(let profile): setProfile(profile)
        case .link(let profile, let from, let to): setProfile(profile, from: from, to: to)
        case .heal: heal()
        }
    }
}
