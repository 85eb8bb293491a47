import Captures
import ClusterTransport
import Configuration
import EngineKit
import Glibc
import LinuxRuntime
import Reporting
import TotemNode
import TotemSecurity
import TotemWire
import UpgradeDriver
import WireFormat

/// Looks at the knet packets that arrive at a node. corosync's own tools show the configuration that it has read, not
/// the one in use.
enum WireListener {
    /// By default, each of the eight links uses the next port.
    private static let knetPorts: ClosedRange<UInt16> = 5405...5412

    /// How the last packet from each source was protected, by the key in the node's corosync.conf.
    static func listen(sources: Int, addresses: [String]) throws -> [String: AgentReply.Protection] {
        let path = UpgradePlan.configurationPath
        let conf = try CorosyncConf(
            tolerating: try ConfigurationFile.text(of: path),
            file: path,
            generation: .corosync3,
            knownIDs: [:]
        )
        let keys = conf.protection == nil ? [] : [try SecurityKeyFile.load(path: conf.keyPath).key]
        var options = LiveCapture.Options()
        options.isPromiscuous = false
        let ports = Set(conf.networks.map(\.port) + Array(knetPorts))
        options.filter = CaptureFilter("udp and (\(ports.sorted().map { "dst port \($0)" }.joined(separator: " or ")))")
        // knet pings every link several times in a token timeout. The capture waits for packets, so a silent node needs
        // the alarm.
        let timeout = conf.timers.token + .seconds(3)
        alarm(UInt32(clamping: timeout.milliseconds / 1000 + 20))
        defer { alarm(0) }
        let capture = try LiveCapture(interface: "any", options: options, stop: StopSignals())
        let local = try NetworkInterface.localAddresses()
        var decapsulator = Decapsulator()
        var opener = SecurityOpener(keys: keys)
        var heard = [String: AgentReply.Protection]()
        let start = MonotonicClock.now()
        while MonotonicClock.now() - start < timeout {
            let isComplete =
                addresses.isEmpty ? heard.count >= sources : addresses.count { heard[$0] != nil } >= sources
            if isComplete { break }
            let arrival = try capture.receive()
            if case .end = arrival { break }
            guard case .packet(let packet) = arrival else { continue }
            let content = decapsulator.decapsulate(packet)
            guard let from = content.sourceEndpoint, let to = content.destinationEndpoint, local.contains(to.address),
                !local.contains(from.address)
            else { continue }
            heard[from.address.description] = decapsulator.withPayload(of: content, in: packet) { payload in
                switch opener.open(payload, from: from, to: to) {
                case .plain: .plain
                case .opened(let envelope) where envelope.isAuthentic && !keys.isEmpty: .currentKey
                default: .otherKey
                }
            }
        }
        return heard
    }
}
