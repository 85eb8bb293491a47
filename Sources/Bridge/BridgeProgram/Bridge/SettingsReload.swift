import BridgeConfiguration
import Configuration
import LinuxRuntime
import Synchronization

/// Reloads the configuration on a separate thread, because resolving its host names can block indefinitely.
final class SettingsReload: Sendable {
    private let outcome = Mutex<Result<BridgeSettings, ConfigurationError>?>(nil)

    /// Starts to read the bridge.yaml at `path`, and the files that it names.
    init(of path: String) throws(SystemCallError) {
        try BackgroundThread.start { [self] in
            let read = Result { () throws(ConfigurationError) in try BridgeSettings(contentsOf: path) }
            outcome.withLock { $0 = read }
        }
    }

    /// Nil while the reload is in progress.
    var result: Result<BridgeSettings, ConfigurationError>? { outcome.withLock { $0 } }
}
