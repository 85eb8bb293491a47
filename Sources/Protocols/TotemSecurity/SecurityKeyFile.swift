import Glibc

/// Key files, as the daemons' key generators write them.
public enum SecurityKeyFile {
    /// A key as it was read.
    public struct Loaded: Sendable {
        public let key: SecurityKey
        /// Warnings, such as a size that some generations refuse.
        public let warnings: [String]
    }

    /// Why a key file cannot be used. The description is one line, and reveals nothing of the key.
    public struct Failure: Error, Hashable, Sendable, CustomStringConvertible {
        /// The file, as the caller named it.
        public let path: String
        public let reason: String

        public var description: String { "\(path): \(reason)" }
    }

    /// No daemon reads more, so a longer file is not a key.
    public static let sizeLimit = KeyMaterial.knetKeyMaximum

    /// The maximum number of keys from one directory. Each costs time for every packet that matches none.
    static let directoryKeyLimit = 256

    /// Reads the key file `path` for packet analysis, and names the key after the file. Permissions are not checked.
    public static func load(path: String) throws(Failure) -> Loaded {
        let (bytes, _) = try contents(of: path)
        let key = SecurityKey(name: path, bytes: bytes, isFromFile: true)
        return Loaded(key: key, warnings: warnings(about: key).map { "\(path): \($0)" })
    }

    /// Reads the key file `path` for joining a cluster. `EnvelopeSealer` refuses a key that is too short.
    ///
    /// The daemons create their key file with mode 0400, and never check it again. This function refuses a file that
    /// other users can write, because they could choose the key, and warns about one that they can read.
    public static func loadForUse(path: String) throws(Failure) -> Loaded {
        let (bytes, mode) = try contents(of: path)
        let permissions = "has the permissions 0" + String(mode & 0o777, radix: 8)
        guard mode & 0o022 == 0 else {
            throw Failure(path: path, reason: "\(permissions): others may change the key; run chmod 0400 on it")
        }
        let key = SecurityKey(name: path, bytes: bytes, isFromFile: true)
        let isOpen = mode & 0o044 != 0
        return Loaded(
            key: key,
            warnings: isOpen ? ["\(path): \(permissions): others may read the key; run chmod 0400 on it"] : []
        )
    }

    /// Reads every regular file in the directory `path`, in name order. A file that cannot be a key is skipped with a
    /// warning.
    public static func loadFolder(path: String) throws(Failure) -> (keys: [SecurityKey], warnings: [String]) {
        let names = try names(in: path)
        var keys: [SecurityKey] = []
        var warnings: [String] = []
        for name in names where !name.hasPrefix(".") {
            let file = path.hasSuffix("/") ? path + name : "\(path)/\(name)"
            guard isRegularFile(file) else { continue }
            guard keys.count < directoryKeyLimit else {
                warnings.append(
                    "\(path): has more than \(directoryKeyLimit) key files; \(name) and the files after it are skipped"
                )
                break
            }
            do throws(Failure) {
                let loaded = try load(path: file)
                keys.append(loaded.key)
                warnings += loaded.warnings
            } catch {
                warnings.append(error.description)
            }
        }
        return (keys, warnings)
    }

    private static func names(in path: String) throws(Failure) -> [String] {
        guard let directory = opendir(path) else { throw Failure(path: path, reason: "cannot be read as a directory") }
        defer { closedir(directory) }
        var names: [String] = []
        while let entry = readdir(directory) {
            names.append(
                withUnsafePointer(to: &entry.pointee.d_name) {
                    $0.withMemoryRebound(to: CChar.self, capacity: 256) { String(cString: $0) }
                }
            )
        }
        return names.sorted()
    }

    /// Warnings about the daemons that cannot use a key of this size (docs/protocol/totem-security.md#keys).
    private static func warnings(about key: SecurityKey) -> [String] {
        switch key.bytes.count {
        case 0: ["is empty: the key of the first cman on Totem, which is tried anyway"]
        case KeyMaterial.daemonKeySize: []
        case ..<KeyMaterial.daemonKeySize:
            [
                """
                has \(key.bytes.count) bytes; openais and corosync 1 and 2 require \(KeyMaterial.daemonKeySize), \
                knet at least as many
                """
            ]
        // corosync 1 and 2 read only the first 128 bytes.
        default: []
        }
    }

    private static func isRegularFile(_ path: String) -> Bool {
        var information = stat()
        return stat(path, &information) == 0 && information.st_mode & S_IFMT == S_IFREG
    }

    /// The file's contents and mode.
    private static func contents(of path: String) throws(Failure) -> (bytes: [UInt8], mode: mode_t) {
        let descriptor = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK)
        guard descriptor >= 0 else { throw Failure(path: path, reason: String(cString: strerror(errno))) }
        defer { close(descriptor) }
        var information = stat()
        guard fstat(descriptor, &information) == 0, information.st_mode & S_IFMT == S_IFREG else {
            throw Failure(path: path, reason: "is not a regular file")
        }
        // One extra byte detects a file above the limit.
        var buffer = [UInt8](repeating: 0, count: sizeLimit + 1)
        var count = 0
        while count < buffer.count {
            let result = buffer.withUnsafeMutableBytes {
                read(descriptor, $0.baseAddress?.advanced(by: count), $0.count - count)
            }
            guard result >= 0 else { throw Failure(path: path, reason: String(cString: strerror(errno))) }
            if result == 0 { break }
            count += result
        }
        guard count <= sizeLimit else {
            throw Failure(path: path, reason: "is longer than \(sizeLimit) bytes, so it is not a key file")
        }
        return (Array(buffer[..<count]), information.st_mode)
    }
}
