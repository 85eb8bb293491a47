import CmanNode
import CmanWire
import EngineKit
import WireFormat

/// Runs the engine through one life of a captured kernel.
///
/// The kernels ran in emulation, with clocks up to a third slow and four racing threads. Messages are therefore paired
/// by content, not by order or sequence number, and a timer expires when the capture shows its effect, within
/// `lateness`.
struct KernelReplayPlayer {
    /// A message of the kernel, without its retransmissions.
    private struct Message {
        var packet: CmanRecording.Packet
        var identity: CmanMessageIdentity
        /// The engine's matching message.
        var replayed: [UInt8]?
        var sequence: UInt16?
        /// Acknowledgements that came before the engine had sent it.
        var acknowledgements: [CmanRecording.Packet] = []
    }

    private struct Acknowledgement: Hashable {
        var destination: Endpoint
        var sequence: UInt16
    }

    /// How far apart the kernel and the engine may send the same message.
    private static let reach = Interval.seconds(6)

    /// How long a timer may be overdue before it expires without a sign in the capture.
    private static func lateness(of timer: CmanTimer) -> Interval {
        timer == .retransmit ? .milliseconds(700) : .seconds(6)
    }

    /// How early a timer may expire. One clock ran 3 % fast.
    private static func earliness(of timer: CmanTimer) -> Interval {
        timer == .transition ? .milliseconds(600) : CmanReplay.timeBound
    }

    private let replay: KernelReplay
    private let life: KernelReplay.Life
    private let races: [KernelReplay.Race]
    private var node: CmanNode
    private var events: [CmanEvent] = []
    private var messages: [Message] = []
    /// Positions in `messages`.
    private var bySequence: [UInt16: Int] = [:]
    private var byIdentity: [CmanMessageIdentity: [Int]] = [:]
    private var recordedAcknowledgements: [Acknowledgement: [CmanRecording.Packet]] = [:]
    private var replayedAcknowledgements: Set<Acknowledgement> = []
    private var replayedSequences: Set<UInt16> = []
    /// Nodes that have acknowledged a message of this life.
    private var acknowledgers: Set<Endpoint> = []
    /// Messages that only the engine sent.
    private var additional: [(frame: Int, name: String)] = []
    private var frame = 0
    private var clock = Instant.zero

    init(replay: KernelReplay, life: KernelReplay.Life, races: [KernelReplay.Race]) {
        self.replay = replay
        self.races = races
        self.life = life
        var configuration = CmanConfiguration(
            clusterName: "alpha",
            nodeName: "node\(life.node)",
            addresses: [KernelReplay.address(of: life.node)]
        )
        configuration.wantedNodeID = life.node
        configuration.expectedVotes = replay.expectedVotes ?? UInt32(replay.table(of: life.node).count)
        if case .joinReq(let request)? = life.sent.first?.packet.body {
            configuration.wantedNodeID = request.wantedNodeID
            configuration.expectedVotes = request.expectedVotes
            configuration.configVersion = request.configVersion
        }
        // In most captures, the first node was configured with a shorter wait.
        let announcements = life.sent.prefix { if case .newCluster = $0.packet.body { true } else { false } }
        if let first = announcements.first, life.sent.count > announcements.count {
            configuration.timers.newCluster = life.sent[announcements.count].time - first.time
            configuration.timers.joinWait =
                configuration.timers.newCluster / Int64(announcements.count) * 5 + .milliseconds(5)
        }
        // The service manager counts as an application here, because its groups are not part of the engine.
        configuration.listeningPorts = [CmanPort.serviceManager]
        var rules = CmanProfileRules(.kernel)
        rules.servesServiceManager = false
        node = CmanNode(configuration: configuration, seed: 1, rules: rules)
        for packet in life.sent {
            let header = packet.packet.header
            guard let identity = Self.identity(packet.bytes, to: destination(of: packet)) else {
                let key = Acknowledgement(destination: packet.destination, sequence: header.acknowledgement)
                recordedAcknowledgements[key, default: []].append(packet)
                continue
            }
            guard bySequence[header.sequence] == nil else { continue }
            bySequence[header.sequence] = messages.count
            byIdentity[identity, default: []].append(messages.count)
            messages.append(Message(packet: packet, identity: identity))
        }
    }

    private func destination(of packet: CmanRecording.Packet) -> Endpoint? {
        Self.isGroup(packet.destination) ? nil : packet.destination
    }

    private static func isGroup(_ endpoint: Endpoint) -> Bool { endpoint == KernelReplay.address(of: 255) }

    private static func identity(_ bytes: [UInt8], to destination: Endpoint?) -> CmanMessageIdentity? {
        bytes.withUnsafeBytes { try? CmanPacket(reading: $0) }.flatMap {
            CmanMessageIdentity($0, bytes, to: destination)
        }
    }

    // MARK: Running

    mutating func play(until end: Int) {
        guard let first = life.sent.first, let last = life.sent.last else { return }
        let own = KernelReplay.address(of: life.node)
        let start = begin(with: first)
        var packets = replay.recording.packets.filter { $0.frame >= start && $0.frame <= max(end, last.frame) }
        for case .read(let late, let early) in races {
            guard let from = packets.firstIndex(where: { $0.frame == late }),
                let to = packets.firstIndex(where: { $0.frame == early })
            else { continue }
            packets[from].time = packets[to].time
            packets.insert(packets.remove(at: from), at: to)
        }
        for packet in packets {
            frame = packet.frame
            expireOverdueTimers(before: packet.time)
            clock = packet.time
            for case .stalled(let frames) in races where frames.lowerBound == frame { stallThread(true) }
            if packet.source == own {
                if packet.frame <= last.frame { bringAbout(packet) }
            } else if packet.destination == own || Self.isGroup(packet.destination), hasArrived(packet) {
                receive(packet)
            }
            for case .stalled(let frames) in races where frames.upperBound == frame { stallThread(false) }
        }
    }

    private mutating func stallThread(_ isStalled: Bool) {
        let time = clock
        run(at: time) { $0.setThreadStalled(isStalled, at: time, into: &$1) }
    }

    /// Starts the engine, and returns the first frame that it sees.
    private mutating func begin(with first: CmanRecording.Packet) -> Int {
        let packets = replay.recording.packets
        guard life.name == "running" else {
            // The request went to the sender of the preceding HELLO. ARP can delay the first request until after the
            // second.
            let requests = life.sent.prefix { $0.packet.header.sourceID == 0 }.filter {
                if case .joinReq = $0.packet.body { true } else { false }
            }
            let request = requests.min { $0.packet.header.sequence < $1.packet.header.sequence }
            let hello = packets.last {
                if case .hello = $0.packet.body {
                    $0.frame < first.frame && $0.source == request?.destination
                } else {
                    false
                }
            }
            let start = hello ?? first
            let time = hello == nil ? start.time - node.configuration.timers.joinWait : start.time
            if let generation = replay.generation(before: life) {
                var earlier = CmanEffects()
                node.resume(among: [], generation: generation, at: time, into: &earlier)
                node.leave(removed: false, at: time, into: &earlier)
            }
            run(at: time) { $0.join(at: time, into: &$1) }
            return start.frame
        }
        let (time, table, generation) = (packets[0].time, replay.table(of: life.node), replay.firstGeneration)
        run(at: time) { $0.resume(among: table, generation: generation, at: time, into: &$1) }
        if let hello = messages.first(where: { $0.identity.isHello }) {
            node.setDeadline(of: .hello, to: hello.packet.time)
        }
        return 0
    }

    private mutating func run(at time: Instant, _ body: (inout CmanNode, inout CmanEffects) -> Void) {
        clock = time
        var effects = CmanEffects()
        body(&node, &effects)
        var early: [CmanRecording.Packet] = []
        for effect in effects.effects {
            switch effect {
            case .transmit(let range, let destination):
                early += pair(effects.bytes(range), to: Self.endpoint(destination))
            case .event(let event): events.append(event)
            }
        }
        for acknowledgement in early { receive(acknowledgement) }
    }

    private static func endpoint(_ destination: CmanDestination) -> Endpoint? {
        if case .endpoint(let endpoint, _) = destination { endpoint } else { nil }
    }

    /// Finds the kernel's message that matches one of the engine's. Returns the acknowledgements that were waiting for
    /// it.
    private mutating func pair(_ bytes: [UInt8], to destination: Endpoint?) -> [CmanRecording.Packet] {
        guard let packet = bytes.withUnsafeBytes({ try? CmanPacket(reading: $0) }) else { return [] }
        guard let identity = CmanMessageIdentity(packet, bytes, to: destination) else {
            if let destination {
                replayedAcknowledgements.insert(
                    Acknowledgement(destination: destination, sequence: packet.header.acknowledgement)
                )
            }
            return []
        }
        guard replayedSequences.insert(packet.header.sequence).inserted else { return [] }
        let reach = identity.isHello || identity.isRepeated ? Interval.seconds(2) : Self.reach
        let match = byIdentity[identity]?.first {
            messages[$0].replayed == nil && abs((messages[$0].packet.time - clock).nanoseconds) <= reach.nanoseconds
        }
        guard let match else {
            additional.append((frame, packet.body.name.description))
            return []
        }
        messages[match].replayed = bytes
        messages[match].sequence = packet.header.sequence
        return messages[match].acknowledgements
    }

    // MARK: Receiving

    private func acknowledgement(of packet: CmanRecording.Packet) -> CmanRecording.Packet? {
        recordedAcknowledgements[Acknowledgement(destination: packet.source, sequence: packet.packet.header.sequence)]?
            .first {
                $0.time >= packet.time && $0.time - packet.time < .seconds(1)
            }
    }

    /// The capture was made at the switch, and cables were pulled: a packet that demands an acknowledgement and got
    /// none did not arrive. Above port 0, a reply can take the place of the acknowledgement.
    private func hasArrived(_ packet: CmanRecording.Packet) -> Bool {
        let flags = packet.packet.header.flags
        let getsReply = flags.contains(.replyExpected) && packet.packet.header.targetPort != CmanPort.protocol
        guard !flags.contains(.noAck), !getsReply else { return true }
        guard let answer = acknowledgement(of: packet) else { return false }
        // The acknowledgement may be for a later retransmission.
        return !replay.recording.packets.contains {
            $0.frame > packet.frame && $0.frame < answer.frame && $0.source == packet.source
                && $0.packet.header.sequence == packet.packet.header.sequence
        }
    }

    private mutating func receive(_ packet: CmanRecording.Packet) {
        followPrograms(packet)
        var bytes = packet.bytes
        let header = packet.packet.header
        if header.acknowledgement != 0, header.targetID == 0 || header.targetID == Int32(life.node) {
            let index = bySequence[header.acknowledgement]
            let sequence = index.flatMap { messages[$0].sequence }
            if let index, sequence == nil, case .ack = packet.packet.body {
                messages[index].acknowledgements.append(packet)
            }
            // An acknowledgement from before the capture changes nothing, unless it comes after a newer one.
            let isStale = index == nil && acknowledgers.contains(packet.source)
            if index != nil { acknowledgers.insert(packet.source) }
            let number = sequence ?? (isStale ? .max : 0)
            // Bytes 4 and 5 of the header (docs/protocol/cman.md#header).
            (bytes[4], bytes[5]) = (UInt8(truncatingIfNeeded: number), UInt8(truncatingIfNeeded: number >> 8))
        }
        let (time, arrival) = (clock, Arrival(viaGroup: Self.isGroup(packet.destination)))
        run(at: time) { node, effects in
            bytes.withUnsafeBytes { node.receive($0, from: packet.source, arrival: arrival, at: time, into: &effects) }
        }
    }

    /// The kernel's replies show whether an application was listening, and its own WAIT whether one had registered a
    /// barrier.
    private mutating func followPrograms(_ packet: CmanRecording.Packet) {
        switch packet.packet.body {
        case .data:
            let port = packet.packet.header.targetPort
            if case .ack(let ack)? = acknowledgement(of: packet)?.packet.body, ack.status != 0 {
                node.forgetPort(port)
            } else {
                node.openPort(port)
            }
        case .listenReq(let query):
            for message in messages where message.packet.time >= packet.time {
                guard case .listenResp(let answer) = message.packet.packet.body, answer.tag == query.tag else {
                    continue
                }
                if answer.listening != 0 { node.openPort(query.port) } else { node.forgetPort(query.port) }
                break
            }
        case .barrier(let message): register(message.name)
        default: break
        }
    }

    /// An application's barrier was for as many nodes as sent COMPLETE. If only some did, it was for all members, which
    /// arrived one at a time.
    private mutating func register(_ name: [UInt8]) {
        guard !name.starts(with: "TRANSITION.".utf8) else { return }
        let packets = replay.recording.packets.filter {
            guard case .barrier(let message) = $0.packet.body else { return false }
            return message.name == name && abs(($0.time - clock).nanoseconds) < 10_000_000_000
        }
        guard packets.contains(where: { $0.source == KernelReplay.address(of: life.node) && $0.time >= clock }) else {
            return
        }
        let complete = packets.filter {
            if case .barrier(let message) = $0.packet.body {
                message.phase == CmanBarrierPhase.complete.rawValue
            } else {
                false
            }
        }
        guard complete.isEmpty || Set(complete.map(\.source)) == Set(packets.map(\.source)) else { return }
        node.registerBarrier(
            name: String(decoding: name, as: UTF8.self),
            count: complete.isEmpty ? .max : Set(complete.map(\.source)).count
        )
    }

    // MARK: Causes of the kernel's packets

    private mutating func expireOverdueTimers(before time: Instant) {
        while true {
            let overdue = CmanTimer.allCases.compactMap { timer in
                node.deadline(of: timer).map { (timer: timer, time: $0 + Self.lateness(of: timer)) }
            }
            guard let next = overdue.min(by: { $0.time < $1.time }), next.time < time else { return }
            expire(next.timer, at: max(clock, next.time))
        }
    }

    private mutating func expire(_ timer: CmanTimer, at time: Instant) {
        run(at: time) { $0.expire(timer, at: time, into: &$1) }
    }

    /// Looks for the timer or application that caused a kernel's packet which the engine has not sent on its own.
    private mutating func bringAbout(_ packet: CmanRecording.Packet) {
        if case .ack = packet.packet.body { return }
        guard let index = bySequence[packet.packet.header.sequence] else { return }
        let message = messages[index]
        let soon = packet.time + CmanReplay.timeBound
        guard message.packet.frame == packet.frame else {
            let isDue = node.deadline(of: .retransmit).map { $0 <= soon } ?? false
            if isDue, message.sequence == node.outstandingSequence { expire(.retransmit, at: packet.time) }
            return
        }
        guard message.replayed == nil else { return }
        for timer in CmanTimer.allCases
        where node.deadline(of: timer).map({ $0 <= packet.time + Self.earliness(of: timer) }) ?? false {
            var trial = node
            var effects = CmanEffects()
            trial.expire(timer, at: packet.time, into: &effects)
            for case .transmit(let range, let destination) in effects.effects
            where Self.identity(effects.bytes(range), to: Self.endpoint(destination)) == message.identity {
                return expire(timer, at: packet.time)
            }
        }
        act(as: packet)
        // A program's message may have waited for the previous one to time out.
        if messages[index].replayed == nil, node.deadline(of: .retransmit).map({ $0 <= soon }) == true {
            expire(.retransmit, at: packet.time)
        }
    }

    /// Repeats the action of an application or administrator.
    private mutating func act(as packet: CmanRecording.Packet) {
        let (header, time) = (packet.packet.header, packet.time)
        let target = UInt32(bitPattern: header.targetID)
        if case .barrier(let message) = packet.packet.body { register(message.name) }
        run(at: time) { node, effects in
            switch packet.packet.body {
            case .data, .serviceManager:
                packet.bytes[CmanHeader.size...].withUnsafeBytes {
                    _ = try? node.send(
                        $0,
                        from: header.sourcePort,
                        to: header.targetPort,
                        node: target,
                        flags: header.flags.subtracting(.multicast),
                        lowestPort: CmanPort.serviceManager,
                        at: time,
                        into: &effects
                    )
                }
            case .portClosed(let message): node.announceClosed(message.port, at: time, into: &effects)
            case .listenReq(let query):
                node.probeListener(node: target, port: query.port, tag: query.tag, at: time, into: &effects)
            case .leave(let message):
                node.leave(removed: message.reason == CmanLeaveReason.removed.rawValue, at: time, into: &effects)
            case .kill where !header.flags.contains(.noAck): node.kill(node: target, at: time, into: &effects)
            case .reconfig(let message):
                guard let parameter = CmanParameter(rawValue: message.parameter) else { return }
                node.reconfigure(parameter, value: message.value, at: time, into: &effects)
            case .barrier(let message) where message.phase == CmanBarrierPhase.wait.rawValue:
                guard !message.name.starts(with: "TRANSITION.".utf8) else { return }
                node.enterBarrier(
                    name: String(decoding: message.name, as: UTF8.self),
                    count: 0,
                    timeout: nil,
                    at: time,
                    into: &effects
                )
            default: break
            }
        }
    }

    // MARK: The result

    var outcome: KernelReplay.Outcome {
        var differences = additional.map { (frame: $0.frame, text: "\($0.name), sent only by the engine") }
        var equal = 0
        for message in messages {
            let name = message.packet.packet.body.name.description
            guard let replayed = message.replayed else {
                differences.append((message.packet.frame, "\(name), not sent"))
                continue
            }
            let difference = CmanPacketDifference.all(recorded: message.packet.bytes, replayed: replayed)
                .first { $0.field != "cman.sequence" && $0.field != "cman.ack" }
            if let difference {
                differences.append((message.packet.frame, "\(name), \(difference.field)"))
            } else {
                equal += 1
            }
        }
        // The first acknowledgements of a capture can be for messages from before it.
        let known = Set(
            replay.recording.packets.map {
                Acknowledgement(destination: $0.source, sequence: $0.packet.header.sequence)
            }
        )
        let acknowledgements = recordedAcknowledgements.filter { known.contains($0.key) }
        for (key, packets) in acknowledgements {
            if replayedAcknowledgements.contains(key) {
                equal += 1
            } else {
                differences.append((packets[0].frame, "ack, not sent"))
            }
        }
        var result = ReplayResult(
            .init(recording: replay.name, node: "node\(life.node)", life: life.name, engine: "kernel")
        )
        (result.sent, result.equal, result.differences) = (
            messages.count + acknowledgements.count, equal, differences.count
        )
        let texts = differences.sorted { ($0.frame, $0.text) < ($1.frame, $1.text) }.map {
            "frame \($0.frame): \($0.text)"
        }
        result.finding = texts.first ?? ""
        return KernelReplay.Outcome(result: result, differences: texts, events: events, state: node.state)
    }
}
