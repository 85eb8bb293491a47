import Dissection
import OutageLedger
import TotemWire
import WireFormat

/// Follows the fencing messages of Pacemaker's daemons, and those that cman sends for fenced.
package struct FencingWatch {
    /// A query for the nodes that can fence `target`, which is the first step of fencing.
    package struct Request {
        package var target: [UInt8]
        package var by: UInt32
        package var moment: Moment
    }

    package private(set) var requests: [Request] = []
    private(set) var attempts: [Fence.Attempt] = []
    private(set) var reports: [Fence.Report] = []
    /// Gets Pacemaker's other messages.
    package private(set) var controllers = ControllerWatch()
    /// Node ids by the names that Pacemaker has for them.
    package private(set) var nodes: [[UInt8]: UInt32] = [:]
    /// Nodes whose names are known.
    private var named: Set<UInt32> = []
    /// The attempts seen so far, by Pacemaker's ids for them.
    private var known: Set<[UInt8]> = []

    private static let limit = 10_000
    /// Pacemaker's state for a successful attempt (enum op_state of its fencer).
    private static let done = Array("2".utf8)

    package mutating func process(_ packet: Dissection) {
        for carried in packet.carries where !carried.contentNodes.isEmpty {
            switch carried.kind {
            case .cpgMulticast:
                packet.tree.withBytes(ofNode: carried.contentNodes.lowerBound) {
                    process($0, of: carried.sender, at: Moment(packet))
                }
            case .cman(.fenceStatus): processReport(carried, packet)
            default: break
            }
        }
    }

    private mutating func processReport(_ carried: CarriedMessage, _ packet: Dissection) {
        let tree = packet.tree
        let nodes = carried.contentNodes
        // The fence status of a restarted node is announced again, with a zero
        // (docs/protocol/cman-on-totem.md#fencestatus).
        guard reports.count < Self.limit, tree.number("fenced", in: nodes) == 1,
            let target = tree.number("nodeid", in: nodes)
        else {
            return
        }
        reports.append(
            Fence.Report(
                target: UInt32(truncatingIfNeeded: target),
                by: carried.sender,
                device: tree.text("agent", in: nodes) ?? [],
                moment: Moment(packet)
            )
        )
    }

    private mutating func process(_ message: UnsafeRawBufferPointer, of sender: UInt32, at moment: Moment) {
        let start = CPGMulticast.prefixCount
        guard message.count > start else { return }
        let content = UnsafeRawBufferPointer(rebasing: message[start...])
        guard let byteOrder = [ByteOrder.little, .big].first(where: { PacemakerMessage.matches(content, $0) }) else {
            return
        }
        learnName(of: sender, from: content, byteOrder)
        let text = UnsafeRawBufferPointer(rebasing: content[PacemakerMessage.prefixCount...])
        func value(_ attribute: StaticString) -> [UInt8]? {
            PacemakerMessage.value(of: attribute, in: text).map { Array($0) }
        }
        guard let step = value(" st_op=\"") else {
            return controllers.process(
                UnsafeRawBufferPointer(rebasing: text.prefix { $0 != 0 }),
                of: sender,
                nodes: nodes,
                at: moment
            )
        }
        if step == Array("st_query".utf8), requests.count < Self.limit, let target = value(" st_target=\""),
            let action = value(" st_device_action=\""), action != Array("on".utf8)
        {
            requests.append(Request(target: target, by: sender, moment: moment))
        }
        guard attempts.count < Self.limit, step == Array("st_notify".utf8), let target = value(" st_target=\""),
            let state = value(" state=\""), let operation = value(" st_remote_op=\""), known.insert(operation).inserted
        else { return }
        attempts.append(
            Fence.Attempt(
                target: target,
                executor: value(" st_delegate=\"") ?? [],
                origin: value(" st_origin=\"") ?? [],
                client: value(" st_clientname=\"") ?? [],
                action: value(" st_device_action=\"") ?? [],
                hasSucceeded: state == Self.done,
                moment: moment
            )
        )
    }

    private mutating func learnName(of sender: UInt32, from content: UnsafeRawBufferPointer, _ byteOrder: ByteOrder) {
        guard !named.contains(sender), named.count < Self.limit,
            let name = try? PacemakerMessage(reading: content, byteOrder: byteOrder).sender.name, !name.isEmpty
        else { return }
        named.insert(sender)
        nodes[name] = sender
    }
}
