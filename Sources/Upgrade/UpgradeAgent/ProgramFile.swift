import CCrypto
import FoundationEssentials
import Glibc
import LinuxRuntime
import Reporting

/// The executable that the driver sends to nodes without the package.
package enum ProgramFile {
    /// Calls `body` with each part of the file at `path`.
    package static func read(_ path: String, _ body: (UnsafeRawBufferPointer) throws -> Void) throws {
        let file = open(path, O_RDONLY | O_CLOEXEC)
        guard file >= 0 else { throw SystemCallError("read \(path)", code: errno) }
        defer { close(file) }
        var buffer = [UInt8](repeating: 0, count: 1 << 18)
        while case let count = Glibc.read(file, &buffer, buffer.count), count != 0 {
            guard count > 0 else { throw SystemCallError("read \(path)", code: errno) }
            try buffer[..<count].withUnsafeBytes(body)
        }
    }

    /// Its SHA-256 in hexadecimal, and its size.
    package static func identify(_ path: String) throws -> (digest: String, size: Int) {
        let context = EVP_MD_CTX_new()
        defer { EVP_MD_CTX_free(context) }
        guard EVP_DigestInit_ex(context, EVP_sha256(), nil) == 1 else {
            throw SystemCallError("hash \(path)", code: ENOMEM)
        }
        var size = 0
        try read(path) { part in
            EVP_DigestUpdate(context, part.baseAddress, part.count)
            size += part.count
        }
        var digest = [UInt8](repeating: 0, count: Int(SHA256_DIGEST_LENGTH))
        EVP_DigestFinal_ex(context, &digest, nil)
        return (Hex.string(digest), size)
    }

    /// Copies `source` to `path` in one step, durably.
    static func install(_ source: String, at path: String) throws {
        let directory = FilePaths.directory(of: path)
        try FileManager.default.createDirectory(atPath: directory, withIntermediateDirectories: true)
        try StrictModes(trusting: [0]).check(directory)
        let temporary = "\(path).new"
        let copy = open(temporary, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0o755)
        guard copy >= 0 else { throw SystemCallError("write \(temporary)", code: errno) }
        defer {
            close(copy)
            unlink(temporary)
        }
        try read(source) { part in
            guard SmallFile.write(part, to: copy) else { throw SystemCallError("write \(temporary)", code: errno) }
        }
        guard fsync(copy) == 0, rename(temporary, path) == 0 else {
            throw SystemCallError("write \(path)", code: errno)
        }
        try NodeFiles.flush(directory: directory)
    }
}
