import Captures
import Dissection
import TotemSecurity

/// Sorts the packets of one capture into the ``Traffic`` of each build.
public struct TrafficReader {
    package private(set) var traffic: [String: Traffic] = [:]

    /// The message that each service sends in every synchronisation.
    private static let syncMessages = ["cmap.mcast", "cpg.downlist", "votequorum.nodeinfo"]

    private let capture: String
    private var checker: LayoutChecker
    private var probe: KnetVersionProbe
    private var messageCount = 0
    /// What each node has sent of `syncMessages` since its latest `sync.service-build`.
    private var synchronising: [UInt32: [SentMessage]] = [:]

    /// `capture` names the file in reports, `nodes` are the ids in the nodelist, and `keys` are the decoder's.
    public init(capture: String, nodes: Set<UInt32>, keys: [SecurityKey] = []) {
        self.capture = capture
        checker = LayoutChecker(nodes: nodes)
        probe = KnetVersionProbe(keys: keys, nodes: nodes)
    }

    /// Reads a packet that the node `source` sent during `step`. `build` returns the build that a node ran then.
    public mutating func read(_ packet: Dissection, from source: UInt32, step: String, build: (UInt32) -> String?) {
        if var message = probe.message(in: packet), let build = build(message.sender),
            traffic[build]?.otherKnetVersion == nil
        {
            message.capture = capture
            traffic[build, default: Traffic()].otherKnetVersion = message
        }
        for var message in SentMessage.all(in: packet, from: source, nodes: checker.nodes) {
            // A node of kernel cman has no id until it has joined.
            let isOfCluster = message.layer == .kernelCman || checker.nodes.contains(message.sender)
            guard isOfCluster, let build = build(message.sender) else { continue }
            messageCount += 1
            message.position = messageCount
            message.capture = capture
            let deviation = checker.deviation(of: message)
            traffic[build, default: Traffic()].record(message, deviation: deviation, step: step)
            if message.layer == .service {
                followSynchronisation(message, of: build)
            } else {
                recordFormat(of: packet, message, of: build)
                recordSettings(of: packet, message, of: build)
                // What a garbled mcast seems to carry was never sent.
                if deviation != nil, message.layer == .totem { return }
            }
        }
    }

    private mutating func recordFormat(of packet: Dissection, _ message: SentMessage, of build: String) {
        guard let dialect = packet.dialect else { return }
        let plain = packet.upperProtocols.contains { $0.isEqual(to: "knet") } ? "knet, no crypto" : "no crypto"
        let format = "\(dialect.name) (\(packet.envelope?.scheme.description ?? plain))"
        guard traffic[build]?.formats[format] == nil else { return }
        var datagram = message
        packet.tree.withBytes(ofRun: 0) { bytes in
            datagram.length = bytes.count
            datagram.bytes = Array(bytes.prefix(WireChange.Excerpt.byteCount))
        }
        traffic[build]?.formats[format] = datagram
    }

    private mutating func recordSettings(of packet: Dissection, _ message: SentMessage, of build: String) {
        let port = packet.content.destinationPort
        if traffic[build]?.ports[port] == nil, traffic[build]?.ports.count ?? 0 < Traffic.portLimit {
            traffic[build]?.ports[port] = message
        }
        guard message.layer == .knet, let method = message.number("compress"), method != 0,
            traffic[build]?.compressions[method] == nil
        else { return }
        traffic[build]?.compressions[method] = message
    }

    private mutating func followSynchronisation(_ message: SentMessage, of build: String) {
        if message.name == "sync.service-build" { synchronising[message.sender] = [] }
        guard Self.syncMessages.contains(message.name), var sent = synchronising[message.sender],
            !sent.contains(where: { $0.name == message.name })
        else { return }
        sent.append(message)
        synchronising[message.sender] = sent
        guard sent.count == Self.syncMessages.count else { return }
        let order = sent.map { String($0.name.prefix { $0 != "." }) }
        traffic[build]?.syncOrders.merge([order: sent[0]]) { first, _ in first }
    }
}
