import BridgeConfiguration
import BridgeStandby
import ClusterTransport
import Configuration
import Reporting
import TotemSecurity

/// Writes heartbeats as JSON in corosync 2's envelope with HMAC-SHA256, and reads them.
final class PairCodec {
    private let sealer: EnvelopeSealer
    private let opener: EnvelopeOpener
    private let pair: [String]
    private var salts = SaltSource()

    private struct Content: Codable {
        /// The cluster and its two hosts, in order.
        var pair: [String]
        var heartbeat: PairHeartbeat
    }

    /// Precedes the key, so that a heartbeat never passes for a packet of a ring with the same key.
    private static let label = Array("ringbridge pair 1".utf8)
    private static let shortestKey = 128

    init(key: [UInt8], pair: [String]) throws {
        let scheme = SecurityScheme(.corosync23, cipher: .none, hash: .sha256)
        sealer = try EnvelopeSealer(scheme, key: SecurityKey(name: "standby.keyFile", bytes: Self.label + key))
        opener = EnvelopeOpener(for: sealer)
        self.pair = pair
    }

    convenience init(_ pair: StandbySettings, of settings: BridgeSettings) throws {
        func unusable(_ problem: String) -> ConfigurationError {
            let remedy = "create it with corosync-keygen, and copy it to the other host"
            return ConfigurationError(settings.place, "standby.keyFile: \(problem)", remedy: remedy)
        }
        let key: [UInt8]
        do { key = try SecurityKeyFile.loadForUse(path: pair.keyFile).key.bytes } catch { throw unusable("\(error)") }
        guard key.count >= Self.shortestKey else {
            throw unusable("\(pair.keyFile) has fewer than \(Self.shortestKey) bytes")
        }
        try self.init(key: key, pair: [settings.cluster, pair.first.name, pair.second.name])
    }

    func seal(_ heartbeat: PairHeartbeat) throws -> [UInt8] {
        var sealed: [UInt8] = []
        let salt = EnvelopeSalt(using: &salts)
        let text = Array(try JSON.line(Content(pair: pair, heartbeat: heartbeat)).utf8)
        try text.withUnsafeBytes { _ = try sealer.seal($0, salt: salt, into: &sealed) }
        return sealed
    }

    /// Nil unless a bridge of this pair has sealed `datagram`. Nothing is parsed before it is authenticated.
    func open(_ datagram: UnsafeRawBufferPointer) -> PairHeartbeat? {
        guard let text = opener.open(datagram), let content = try? JSON.read(Content.self, from: text) else {
            return nil
        }
        return content.pair == pair ? content.heartbeat : nil
    }
}
