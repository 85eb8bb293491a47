import Configuration
import TotemSecurity

/// All external inputs of `RelaySettings`: two files, the addresses of their host names, and their keys. With a saved
/// copy, a relay restarts without the files and without the resolver.
package struct RelayInputs: Codable, Sendable, Equatable {
    /// One corosync.conf, and what it refers to.
    package struct File: Codable, Sendable, Equatable {
        /// A key file.
        package struct Key: Codable, Sendable, Equatable {
            var path: String
            var bytes: [UInt8]
        }

        package var path: String
        package var text: String
        /// By host name.
        var addresses: [String: String] = [:]
        var key: Key?

        fileprivate init(path: String) throws(ConfigurationError) {
            self.path = path
            text = try ConfigurationFile.text(of: path)
        }

        /// Gives `conf` the addresses and the key that are known, and looks up the other addresses.
        mutating func complete(_ conf: inout CorosyncConf) throws(ConfigurationError) {
            try conf.resolveNames(&addresses)
            conf.security.knownKey = key.map { SecurityKey(name: $0.path, bytes: $0.bytes, isFromFile: true) }
        }

        mutating func remember(_ security: RingSecurity?, of conf: CorosyncConf) {
            guard let security, security.key.isFromFile else { return }
            key = Key(path: conf.keyPath, bytes: security.key.bytes)
        }

        fileprivate var isCurrent: Bool {
            guard (try? ConfigurationFile.text(of: path)) == text else { return false }
            return key.map { (try? SecurityKeyFile.load(path: $0.path))?.key.bytes == $0.bytes } ?? true
        }
    }

    package var old: File
    package var new: File

    /// Reads the two files. Host names that `earlier` has resolved keep their addresses.
    package init(old: String, new: String, after earlier: RelayInputs? = nil) throws(ConfigurationError) {
        self.old = try File(path: old)
        self.new = try File(path: new)
        self.old.addresses = earlier?.old.addresses ?? [:]
        self.new.addresses = earlier?.new.addresses ?? [:]
    }

    /// Whether both files and their keys are still as they were read.
    package var isCurrent: Bool { old.isCurrent && new.isCurrent }
}
