import Captures
import Crossing
import Dissection
import OutageLedger
import WireFormat

/// Follows when the bridge was heard, and from which host. That needs no membership, so it also shows a bridge that
/// failed while it had no proxy among native members.
package struct PresenceWatch {
    /// A time in which both sides had running nodes, but no proxy sent anything.
    package struct Absence {
        package var begin: Moment
        /// Nil if it lasts until the end of the capture.
        package var end: Moment?
    }

    private struct Interface {
        var hardware: UInt64
        var lastChange: Moment?
    }

    /// The pauses in the packets of all proxies together.
    package private(set) var silences = Bounded<Period>()
    package private(set) var absences = Bounded<Absence>()
    /// When a proxy's address began to send from another hardware address, or in the recording of another bridge.
    package private(set) var moves = Bounded<Moment>()
    /// Once a proxy has been heard.
    package private(set) var lastPacket: Moment?
    package private(set) var firstOfBridge: Moment?
    package private(set) var lastOfBridge: Moment?

    /// The sender of that packet, and whether its node had left the ring by then.
    private var lastProxy: (member: Member, hasNodeLeft: Bool)?
    private var ringNatives: [UInt32: Member] = [:]
    /// The first packet of each input, and the latest packet of a ring's proxy without a hardware address.
    private var inputStarts: [Int: Moment] = [:]
    private var lastRecorded: (input: Int, moment: Moment)?
    private var lastChangeOfInput: Moment?
    /// Whether two inputs take turns, and so record the same bridge.
    private var hasParallelInputs = false
    /// The packets of native members since `lastOfBridge`.
    private var legacyActivity: Period?
    private var ringActivity: Period?
    private var ringRoles: [IPAddress: Member.Role] = [:]
    private var interfaces: [NetworkWatch.Place: Interface] = [:]

    /// An idle ring passes its token more often, and one that is forming sends joins more often.
    package static let silence = 2500 * Span.millisecond
    /// An idle legacy member sends every 5 s, so all that run are heard within this time.
    package static let rollCall = 6 * Span.second
    /// A bridge that boots together with corosync answers sooner.
    private static let shortestAbsence = 5 * Span.second
    /// How long corosync may go on after the bridge on its host, when both are being stopped.
    private static let longestShutdown = 60 * Span.second
    private static let addressLimit = 4096

    package var omitted: Int { silences.omitted + absences.omitted + moves.omitted }

    /// `sender` is nil for a packet of no member.
    package mutating func process(_ packet: Dissection, from sender: Member?, frame: CapturedPacket?) {
        let now = Moment(packet)
        if inputStarts[packet.input] == nil { inputStarts[packet.input] = now }
        if let sender, sender.role == .proxy {
            endSilence(at: now, hasReturned: true)
            firstOfBridge = firstOfBridge ?? now
            lastOfBridge = now
            lastProxy = (sender, sender.side == .ring || ringNatives[sender.node]?.end?.how == .left)
            if let hardware = frame.flatMap({ LinkHeader($0, isTunnelled: packet.isTunnelled).source }) {
                // Once a proxy has ended, its node may take the address.
                if sender.isPresent { noteHardware(hardware, of: packet) }
            } else if sender.side == .ring {
                noteRecording(of: packet)
            }
        }
        if let sender, sender.side == .ring, sender.role == .native { ringNatives[sender.node] = sender }
        guard lastOfBridge != nil else { return }
        lastPacket = now
        guard let sender else {
            if packet.content.kind == .arp, let frame, isCallForProxy(packet, frame) { noteNative(on: .ring, at: now) }
            return
        }
        if sender.role == .native { noteNative(on: sender.side, at: now) }
        if sender.side == .ring, let address = packet.content.source, ringRoles.count < Self.addressLimit {
            ringRoles[address] = sender.role
        }
    }

    /// Call it once, after the last packet.
    package mutating func finish() {
        if let lastPacket { endSilence(at: lastPacket, hasReturned: false) }
    }

    /// What a node sends to an address that nobody has never leaves its host. Only its ARP requests show that it runs.
    private func isCallForProxy(_ packet: Dissection, _ frame: CapturedPacket) -> Bool {
        guard let message = ARPMessage(frame.bytes, at: packet.content.rest.start) else { return false }
        return message.isRequest && ringRoles[message.sender] == .native && ringRoles[message.target] == .proxy
    }

    private mutating func noteNative(on side: Side, at now: Moment) {
        func extend(_ activity: inout Period?) {
            if activity?.extend(to: now) == nil { activity = Period(now) }
        }
        if side == .ring, let activity = ringActivity, isShutdown(activity),
            now.time - activity.last.time > Self.shortestAbsence
        {
            ringActivity = nil
        }
        if side == .legacy { extend(&legacyActivity) } else { extend(&ringActivity) }
    }

    /// A host asks for addresses for some seconds after its corosync has stopped, which may be after its bridge.
    private func isShutdown(_ ringActivity: Period) -> Bool {
        let followsBridge = lastOfBridge.map { ringActivity.last.time - $0.time < Self.longestShutdown } ?? false
        let end = lastProxy?.member.end?.how
        let isPlanned = followsBridge && [.left, .unseen, .alone].contains(end) && lastProxy?.hasNodeLeft == false
        return isPlanned || ringActivity.duration < Self.shortestAbsence
    }

    private mutating func endSilence(at end: Moment, hasReturned: Bool) {
        defer {
            legacyActivity = nil
            ringActivity = nil
        }
        guard let first = lastOfBridge, end.time - first.time > Self.silence else { return }
        var silence = Period(first)
        silence.extend(to: end)
        silences.append(silence)
        // The capture lacks some HELLOs of a proxy that the members have not missed.
        if let proxy = lastProxy?.member, proxy.side == .legacy, proxy.isPresent { return }
        guard let legacy = legacyActivity, let ring = ringActivity, !isShutdown(ring) else { return }
        let begin = legacy.first.time - ring.first.time > Self.rollCall ? legacy.first : ring.first
        guard min(legacy.last.time, ring.last.time) - begin.time > Self.shortestAbsence else { return }
        absences.append(Absence(begin: begin, end: hasReturned ? end : nil))
    }

    /// Only the active bridge records the ring. If the next recording had begun before, two bridges were running.
    private mutating func noteRecording(of packet: Dissection) {
        let now = Moment(packet)
        defer { lastRecorded = (packet.input, now) }
        guard let last = lastRecorded, last.input != packet.input, let start = inputStarts[packet.input],
            start.frame < last.moment.frame
        else { return }
        if let earlier = lastChangeOfInput, now.time - earlier.time <= Self.silence { hasParallelInputs = true }
        lastChangeOfInput = now
        if !hasParallelInputs { moves.append(now) }
    }

    private mutating func noteHardware(_ hardware: UInt64, of packet: Dissection) {
        guard let address = packet.content.source else { return }
        let place = NetworkWatch.Place(input: packet.input, address: address)
        guard let known = interfaces[place] else {
            if interfaces.count < Self.addressLimit { interfaces[place] = Interface(hardware: hardware) }
            return
        }
        guard known.hardware != hardware else { return }
        let now = Moment(packet)
        // A bond that balances its load changes the hardware address all the time.
        if known.lastChange.map({ now.time - $0.time > Self.silence }) ?? true { moves.append(now) }
        interfaces[place] = Interface(hardware: hardware, lastChange: now)
    }
}
