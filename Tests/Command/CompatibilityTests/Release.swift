import CZlib
import Foundation
import StatusAPI
import TestSupport
import Testing

/// What the program of one released commit wrote and read, kept below `Released/`.
struct Release: Sendable, CustomStringConvertible {
    /// The commit.
    let description: String
    /// The folder of its files.
    let folder: String

    /// Where the checkout has the archives, and the files that may be edited.
    static let stored = URL(filePath: #filePath).deletingLastPathComponent().appending(path: "Released")

    /// Every release whose files are kept.
    static let all: [Release] = {
        do {
            let script = stored.appending(path: "../../../../scripts/released").standardized.path
            let result = try Program.run([], in: "/", executable: script)
            precondition(result.status == 0, "\(script) failed: \(result.errors)")
            let unpacked = result.output.trimmingCharacters(in: .newlines)
            let names = try FileManager.default.contentsOfDirectory(atPath: unpacked).filter { !$0.contains(".") }
            return names.sorted().map { Release(description: $0, folder: "\(unpacked)/\($0)") }
        } catch {
            // Without releases, every test would pass.
            fatalError("the releases cannot be unpacked: \(error)")
        }
    }()

    /// The releases that have the file or directory `name`; the others lack the feature, or did not change it.
    static func having(_ name: String) -> [Release] {
        all.filter { FileManager.default.fileExists(atPath: "\($0.folder)/\(name)") }
    }

    /// The bytes of the file `name`, inflated where it is compressed.
    func bytes(of name: String) throws -> [UInt8] {
        let plain = "\(folder)/\(name)"
        let path = FileManager.default.fileExists(atPath: plain) ? plain : plain + ".gz"
        let file = try #require(gzopen(path, "r"), "\(path) cannot be opened")
        defer { gzclose(file) }
        var content: [UInt8] = []
        var chunk = [UInt8](repeating: 0, count: 1 << 16)
        while true {
            let count = Int(gzread(file, &chunk, UInt32(chunk.count)))
            try #require(count >= 0, "\(path) cannot be inflated")
            if count == 0 { return content }
            content += chunk[..<count]
        }
    }

    /// The text file `name`.
    func text(of name: String) throws -> String { String(decoding: try bytes(of: name), as: UTF8.self) }

    /// The lines of the text file `name`, without comments.
    func lines(of name: String) throws -> [String] {
        try text(of: name).split(separator: "\n").filter { !$0.hasPrefix("#") }.map(String.init)
    }

    /// The words of each line of the text file `name`, without comments.
    func rows(of name: String) throws -> [[String]] {
        try lines(of: name).map { $0.split(separator: " ").map(String.init) }
    }

    /// Answers at the Unix socket `path` with the released status `name`, dated so that it stays fresh and with
    /// `changes` applied.
    func serveStatus(_ name: String, at path: String, changes: [String: Any] = [:]) throws -> StatusEndpoint {
        var status = try #require(try JSONSerialization.jsonObject(with: Data(try bytes(of: name))) as? [String: Any])
        status["time"] = StatusTime.fresh
        status["clock"] = StatusTime.freshClock
        status.merge(changes) { _, changed in changed }
        let answer = Array(try JSONSerialization.data(withJSONObject: status))
        let endpoint = try StatusEndpoint(path: path, of: "test")
        endpoint.publish { answer }
        return endpoint
    }

    /// Copies the folder `name` to `path`. Keys there belong to their owner only, which a checkout does not keep.
    func copy(_ name: String = "", to path: String) throws {
        // Of a path that ends with a slash, copyItem makes an empty folder.
        try FileManager.default.copyItem(atPath: name.isEmpty ? folder : "\(folder)/\(name)", toPath: path)
        for key in ["\(path)/authkey", "\(path)/configuration/authkey"]
        where FileManager.default.fileExists(atPath: key) {
            try FileManager.default.setAttributes([.posixPermissions: 0o400], ofItemAtPath: key)
        }
    }
}
