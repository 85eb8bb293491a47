import Bridging
import EngineKit

/// A side's part in continuing the proxies of the previous process.
///
/// The side reports that process's native members at once, so that their proxies are back before they are missed. They
/// are presumed to be up until the side sees them, or gives them up as `unobserved`.
protocol SideResumption: Sendable {
    /// Reports the side's members in `state`.
    mutating func presumeMembers(of state: ResumeState, at now: Instant)

    /// Gives up the members that have not been seen yet.
    mutating func endPresumption(at now: Instant)

    /// Nil once all members have been seen or given up.
    var presumption: Presumption? { get }

    /// Adds what only the side knows to `state`, which has the members of both sides.
    func record(in state: inout ResumeState)

    /// Changes whenever `record` has something new, apart from sequence numbers.
    var revision: UInt64 { get }

    /// Nil until it is known, and on a side whose proxies always join again.
    var resumeOutcome: ResumeOutcome? { get }

    /// The place in the ring's order from which a successor could go on now, if there is one.
    var restingPosition: UInt32? { get }

    /// Adds what the side keeps of the messages to `journal`, and tells what it has done with each proxy's.
    func record(in journal: inout JournalWriter, noting custody: (UInt32, Custody) -> Void)

    /// The proxy that resumes has to repeat its predecessor's `message` under this number, and to settle `tag`.
    mutating func inherit(_ message: SideMessage, tag: SendTag, sequence: UInt16)

    /// The ports whose close or gap has not reached all members yet.
    var unfinishedPorts: PortMask { get }

    /// What tells the last reliable message of `sender` from a later one with its number; zero if that is unknown.
    func digest(of sequence: UInt16, from sender: UInt32) -> UInt32

    /// Ignores what the members will repeat for a successor.
    mutating func pause(until end: Instant)
}

extension SideResumption {
    var restingPosition: UInt32? { nil }
    func record(in journal: inout JournalWriter, noting custody: (UInt32, Custody) -> Void) {}
    mutating func inherit(_ message: SideMessage, tag: SendTag, sequence: UInt16) {}
    var unfinishedPorts: PortMask { PortMask() }
    func digest(of sequence: UInt16, from sender: UInt32) -> UInt32 { 0 }
    mutating func pause(until end: Instant) {}
}

/// Native members that only the previous process has seen.
struct Presumption: Sendable {
    var members: Set<UInt32>
    let deadline: Instant

    init?(_ members: [ResumeState.Member], until deadline: Instant) {
        guard !members.isEmpty else { return nil }
        self.members = Set(members.map(\.id))
        self.deadline = deadline
    }
}

extension ResumeState.Member {
    var native: NativeMember { NativeMember(id: id, votes: votes) }

    /// The reports that introduce it to the bridge.
    var reports: [SideReport] { [.memberUp(native)] + ports.sorted().map { .listening(node: id, port: $0, true) } }

    static func all(on side: BridgeStatus.Side) -> [Self] {
        side.natives.map { Self(id: $0.id, votes: $0.votes, ports: side.listeners[$0.id] ?? []) }
    }
}
