import Configuration
import LinuxRuntime
import Synchronization

/// Reads the configuration again on a thread of its own: host names in it are asked for, which may take as long as the resolver likes.
final class SettingsReload: Sendable {
    private let outcome = Mutex<Result<BridgeSettings, ConfigurationError>?>(nil)

    /// Begins to read the bridge.yaml at `path`, and the files that it names.
    init(of path: String) throws(SystemCallError) {
        try BackgroundThread.start { [self] in
            let read = Result { () throws(ConfigurationError) in try BridgeSettings(contentsOf: path) }
            outcome.withLock { $0 = read }
        }
    }

    /// What was read; nil while it is being read.
    var result: Result<BridgeSettings, ConfigurationError>? { outcome.withLock { $0 } }
}
