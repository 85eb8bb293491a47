import Foundation
import Laboratory
import LaboratorySupport

/// The libcpg test client, compiled for each test, and its line interface (Client/cpg-client.c).
final class CPGClient: Sendable {
    /// A delivered message.
    struct Delivery: Hashable, Sendable {
        var group: String
        var node: UInt32
        var process: UInt32
        var payload: [UInt8]
    }

    private let child: TestProcess
    private let reading = Reading { line -> Delivery? in
        let words = line.split(separator: " ", omittingEmptySubsequences: false)
        guard words.count == 5, words[0] == "DELIVER", let node = UInt32(words[2]), let process = UInt32(words[3])
        else { return nil }
        return Delivery(group: String(words[1]), node: node, process: process, payload: bytes(hexadecimal: words[4]))
    }

    /// Starts a client beside a daemon and waits until it is connected.
    convenience init(of daemon: CorosyncDaemon, command: [String]) throws {
        try self.init(daemon.client(command), ofNode: daemon.node)
    }

    /// Waits until the client `child` is connected to the daemon of node `node`.
    init(_ child: TestProcess, ofNode node: UInt32) throws {
        self.child = child
        guard waitUntil({ child.lines.contains { $0.hasPrefix("READY") } }) else {
            throw CommandError(
                description: "the libcpg client of node \(node) does not connect: \(child.lines) \(child.errorLines)"
            )
        }
    }

    /// Compiles the client for an installation's daemons into `folder`, and returns the command that starts it.
    static func compile(into folder: String, for installation: DaemonInstallation = .system) throws -> [String] {
        let source = URL(fileURLWithPath: #filePath).deletingLastPathComponent().appendingPathComponent(
            "Client/cpg-client.c"
        ).path
        let directory =
            folder + "/client"
            + (installation.hostSystem == DaemonInstallation.system.hostSystem ? "" : "-of-installation")
        try FileManager.default.createDirectory(atPath: directory, withIntermediateDirectories: true)
        let program = directory + "/cpg-client"
        try run(["cc", "-O1", "-Wall", "-o", program, source] + installation.compilerFlags + ["-lcpg"])
        guard installation.hostSystem.root != nil else { return [program] }
        // The C library of another system may be older than the one that the client was linked with.
        let libraries = sharedLibraries(of: program)
        guard
            let loader = libraries.map({ URL(fileURLWithPath: $0).lastPathComponent }).first(where: {
                $0.hasPrefix("ld")
            })
        else {
            throw CommandError(description: "ldd names no dynamic loader for \(program): \(libraries)")
        }
        try run(["cp", "--dereference", "--target-directory", directory] + libraries)
        return ["\(directory)/\(loader)", "--library-path", directory, program]
    }

    /// Joins a group and waits for the membership that contains this client.
    func join(_ group: String) throws {
        try child.write("join \(group)")
        guard waitUntil({ child.lines.contains { $0.hasPrefix("MEMBERS \(group) ") } }) else {
            throw CommandError(description: "joining \(group) did not complete: \(child.lines.suffix(5))")
        }
    }

    /// Sends one message.
    func send(_ payload: [UInt8], to group: String) throws {
        try child.write("send \(group) \(hexadecimal(payload))")
    }

    /// Sends `count` messages, each `prefix` and the text `-<number>`, from 1 on.
    func burst(_ count: Int, prefix: [UInt8], to group: String) throws {
        try child.write("burst \(group) \(count) \(hexadecimal(prefix))")
    }

    /// The messages received so far, in order.
    var deliveries: [Delivery] { reading.entries(of: child) }

    /// Nodes of the last membership of a group.
    func members(of group: String) -> Set<UInt32> {
        guard let line = child.lines.last(where: { $0.hasPrefix("MEMBERS \(group) ") }) else { return [] }
        let list = line.split(separator: " ", omittingEmptySubsequences: false).last ?? ""
        return Set(list.split(separator: ",").compactMap { UInt32($0.split(separator: "/")[0]) })
    }

    /// Errors it reported.
    var errors: [String] { child.lines.filter { $0.hasPrefix("ERROR") } }
}

private func hexadecimal(_ bytes: [UInt8]) -> String {
    bytes.map { ($0 < 16 ? "0" : "") + String($0, radix: 16) }.joined()
}

private func bytes(hexadecimal text: Substring) -> [UInt8] {
    var result: [UInt8] = []
    var rest = text[...]
    while rest.count >= 2, let byte = UInt8(rest.prefix(2), radix: 16) {
        result.append(byte)
        rest = rest.dropFirst(2)
    }
    return result
}
