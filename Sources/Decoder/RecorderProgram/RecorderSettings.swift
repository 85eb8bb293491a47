import Captures
import Configuration
import EngineKit
import Glibc
import LinuxRuntime
import TotemWire

/// The capture and retention settings of `ringbridge record`.
public struct RecorderSettings: Sendable {
    /// The corosync.conf that is read when none is named.
    public static let standardConfiguration = "/etc/corosync/corosync.conf"

    public var interface = "any"
    /// An expression of pcap-filter(7); nil for the cluster's ports.
    public var filter: String?
    /// The corosync.conf with those ports; nil for the standard one, which may be missing.
    public var configuration: String?
    /// Bytes that are kept of each packet; 0 keeps all.
    public var snapLength = 0
    /// Nil for `recordings` in the state directory.
    public var directory: String?
    /// The size of the ring buffer, in MiB.
    public var mebibytes = 16
    /// How many recordings are kept.
    public var files = 10
    /// For how many seconds a recording continues after the last change.
    public var secondsAfter = 30

    public init() {}

    /// The capture filter. If the standard corosync.conf is unusable, it falls back to the default ports with a
    /// warning, because the recorder is most needed when something is wrong.
    func captureFilter() throws(ConfigurationError) -> (filter: CaptureFilter, warning: String?) {
        if let filter { return (CaptureFilter(filter), nil) }
        let path = configuration ?? Self.standardConfiguration
        do throws(ConfigurationError) {
            return (try Self.filter(for: try ConfigurationFile.text(of: path), file: path), nil)
        } catch {
            guard configuration == nil else { throw error }
            return (
                .membership(udp: [], quorumDevice: ClusterPorts.quorumDevice),
                "capturing only the default ports: \(error)"
            )
        }
    }

    static func filter(for text: String, file: String) throws(ConfigurationError) -> CaptureFilter {
        // Passing `knownIDs`, even empty, avoids DNS lookups.
        let conf =
            if let conf = try? CorosyncConf(tolerating: text, file: file, generation: .corosync3, knownIDs: [:]) {
                conf
            } else {
                try CorosyncConf(tolerating: text, file: file, generation: .corosync2, knownIDs: [:])
            }
        // Multicasts come from the port below; further links and the relay use those above.
        let ranges = Set(conf.networks.map(\.port)).sorted().map {
            UInt16(clamping: Int($0) - 1)...UInt16(clamping: Int($0) + 8)
        }
        let device = conf["quorum.device.net.port"].flatMap { UInt16($0.value) }
        return .membership(udp: ranges, quorumDevice: device ?? ClusterPorts.quorumDevice)
    }

    /// Creates the directory for the recordings, and returns it. An error after an outage would come too late.
    func prepareDirectory() throws(SystemCallError) -> String {
        let path = directory ?? "\(RuntimeDirectory.persistent)/recordings"
        if directory == nil { try RuntimeDirectory.make(containing: path) }
        if mkdir(path, 0o700) != 0, errno != EEXIST {
            throw SystemCallError("create the directory \(path)", code: errno)
        }
        guard access("\(path)/.", W_OK) == 0 else {
            throw SystemCallError("write to the directory \(path)", code: errno)
        }
        return path
    }
}
