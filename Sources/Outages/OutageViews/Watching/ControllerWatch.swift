import ClusterLogs
import Dissection
import OutageLedger
import TotemWire

/// Turns the messages of Pacemaker's controllers into the events that their logs would have.
package struct ControllerWatch {
    package struct Controller {
        package var featureSet: String
        /// Of the CIB with which it last asked to join.
        var schema: String?
        /// The DC's offer, until the node has joined.
        var offer: (featureSet: String, moment: Moment)?
    }

    package private(set) var controllers: [UInt32: Controller] = [:]
    /// The node that last offered a join.
    package private(set) var coordinator: UInt32?
    private var found = Bounded<LogEvent>()
    private var elections: [UInt32: Period] = [:]
    private var lockouts: [UInt32: LogEvent] = [:]
    private var reader = PacemakerReader()

    /// Not `cib_replace`, with which the DC also distributes settings that have not changed.
    private static let edits = ["cib_modify", "cib_create", "cib_apply_diff"]
    private static let nodeLimit = 384
    private static let electionPeriod = 60 * Span.second
    private static let notInstalled = 5
    private static let timedOut = 198

    package var omitted: Int { found.omitted }

    /// In order of time.
    package var events: [LogEvent] { (found.all + lockouts.values).sorted { ($0.time, $0.line) < ($1.time, $1.line) } }

    package mutating func process(
        _ xml: UnsafeRawBufferPointer,
        of sender: UInt32,
        nodes: [[UInt8]: UInt32],
        at moment: Moment
    ) {
        guard let message = reader.read(xml) else { return }
        func value(_ attribute: StaticString) -> [UInt8]? {
            PacemakerMessage.value(of: attribute, in: xml).map { Array($0) }
        }
        if Self.edits.contains(message.operation), value(" name=\"target-role\" value=\"") == Array("Stopped".utf8) {
            found.append(Self.event(.disabled(resource: nil), "target-role is Stopped", of: sender, at: moment))
        }
        if message.operation == "cib_modify", let action = message.actions.first {
            // After a join, the DC writes each node's whole history again.
            guard nodes[Array(action.node.utf8)] == sender, value(" crm-debug-origin=\"build_active") == nil,
                message.actions.allSatisfy({ $0.resource == action.resource && $0.name == action.name })
            else { return }
            if value(" class=\"stonith") != nil {
                found.append(Self.event(.fenceDevice(action.resource), "", of: sender, at: moment))
            }
            return process(action, of: sender, at: moment)
        }
        guard let featureSet = message.featureSet, controllers.count < Self.nodeLimit, value(" crm_task=\"") != nil
        else { return }
        controllers[sender, default: Controller(featureSet: featureSet)].featureSet = featureSet
        switch message.operation {
        case "join_offer":
            coordinator = sender
            admit(sender, at: moment)
            guard let node = value(" crm_host_to=\"").flatMap({ nodes[$0] }), node != sender else { break }
            controllers[node, default: Controller(featureSet: featureSet)].offer = (featureSet, moment)
        case "join_request": controllers[sender]?.schema = message.schema
        case "join_confirm": admit(sender, at: moment)
        case "vote": processElection(of: sender, at: moment)
        default: break
        }
        if let offer = controllers[sender]?.offer, lockouts[sender] == nil,
            Self.isOlder(featureSet, than: offer.featureSet)
        {
            let text =
                "its feature set is \(featureSet), and the DC's is \(offer.featureSet) (frame \(offer.moment.frame))"
            lockouts[sender] = Self.event(.incompatible(node: nil), text, of: sender, at: moment)
        }
    }

    /// An older node can still win an election that is under way.
    private mutating func admit(_ node: UInt32, at moment: Moment) {
        controllers[node]?.offer = nil
        guard let lockout = lockouts.removeValue(forKey: node), moment.time - lockout.time > Self.electionPeriod else {
            return
        }
        found.append(lockout)
        found.append(Self.event(.started, "it has joined", of: node, at: moment))
    }

    private mutating func process(_ ended: PacemakerReader.Action, of sender: UInt32, at moment: Moment) {
        guard let action = PacemakerEvent.Action(rawValue: ended.name), ended.hasFailed || action != .monitor else {
            return
        }
        let resource = String(ended.resource.prefix { $0 != ":" })
        // The exit reason is left out, because an agent can quote its parameters in it.
        let status = ended.hasFailed ? PacemakerEvent.Outcome.text(ofStatus: "\(ended.status)") : "ok"
        let outcome: PacemakerEvent.Outcome =
            !ended.hasFailed ? .succeeded : ended.status == Self.timedOut ? .timedOut : .failed(status)
        let meaning: PacemakerEvent =
            action == .monitor && ended.status == Self.notInstalled
            ? .notInstalled(resource: resource, node: nil) : .result(.init(resource, action, on: nil, outcome))
        found.append(Self.event(meaning, "\(ended.name) of \(resource): \(status)", of: sender, at: moment))
    }

    private mutating func processElection(of sender: UInt32, at moment: Moment) {
        guard var period = elections[sender], moment.time - period.first.time < Self.electionPeriod else {
            return elections[sender] = Period(moment)
        }
        period.extend(to: moment)
        elections[sender] = period
        guard period.count == LogEvent.electionLoop, let own = controllers[sender] else { return }
        var loop = Self.event(
            .election,
            "\(period.count) votes in \(Wording.duration(period.duration))",
            of: sender,
            at: period.first
        )
        loop.count = period.count
        found.append(loop)
        for (node, other) in controllers.sorted(by: { $0.key < $1.key })
        where Self.isOlder(own.featureSet, than: other.featureSet) {
            let text =
                "it brought the schema \(other.schema ?? "?") and the feature set \(other.featureSet) to a DC with "
                + "\(own.schema ?? "?") and \(own.featureSet)"
            found.append(Self.event(.newerCIB(from: "node \(node)"), text, of: sender, at: moment))
        }
    }

    /// The third number of a feature set does not affect a join.
    private static func isOlder(_ one: String, than other: String) -> Bool {
        func numbers(_ text: String) -> [Int] { text.split(separator: ".").prefix(2).compactMap { Int($0) } }
        return numbers(one).lexicographicallyPrecedes(numbers(other))
    }

    private static func event(_ meaning: PacemakerEvent, _ text: String, of node: UInt32, at moment: Moment) -> LogEvent
    {
        var event = LogEvent(
            time: moment.time,
            host: "",
            node: node,
            file: "",
            line: moment.frame,
            text: text,
            kind: .pacemaker(meaning)
        )
        event.frame = moment.frame
        return event
    }
}

extension LogEvent {
    /// A healthy cluster holds fewer elections than this in a minute.
    package static let electionLoop = 15

    package var isElectionLoop: Bool { kind == .pacemaker(.election) && count >= Self.electionLoop }
}
