import Foundation
import Glibc
import LinuxRuntime
import RelayTestSupport
import StatusAPI
import StatusQueries
import TestSupport
import UpgradeModel
import WireFormat

@testable import MonitorProgram

/// A monitor and the status socket that it polls, in a temporary directory.
final class MonitorUnderTest {
    let folder: TemporaryFolder
    let watch: StatusWatch
    private let program: StatusEndpoint
    private let server: MonitorServer

    /// A monitor at a Unix socket, or else at a free port.
    init(usesPort: Bool = false) throws {
        folder = try TemporaryFolder()
        program = try StatusEndpoint(path: "\(folder.path)/program.sock", of: "bridge")
        watch = StatusWatch(try StatusClient("\(folder.path)/program.sock")) { .sample() }
        let address = try ListenAddress(usesPort ? "127.0.0.1:0" : "\(folder.path)/monitor.http")
        server = try MonitorServer(Site(watch: watch), at: address)
    }

    deinit { server.stop() }

    var address: ListenAddress { server.address }

    /// Publishes `status`, and waits until the monitor has polled it.
    func publish(_ status: ProgramStatus) throws {
        let json = try status.json
        program.publish { Array(json.utf8) }
        watch.refresh()
    }

    /// Sends `request` verbatim, with HTTP line endings, and returns the response up to the close of the connection.
    func send(_ request: String) throws -> String {
        let connection = try Connection(to: address)
        connection.write(request.replacing("\n", with: "\r\n"))
        return connection.readToEnd()
    }

    /// Status, headers and body of the answer to a GET of `path`.
    func get(_ path: String, host: String = "localhost") throws -> (
        status: Int, headers: [String: String], body: String
    ) {
        let answer = try send("GET \(path) HTTP/1.1\nHost: \(host)\n\n")
        let parts = answer.split(separator: "\r\n\r\n", maxSplits: 1)
        let lines = parts[0].split(separator: "\r\n")
        let headers = lines.dropFirst().map { line in
            let colon = line.firstIndex(of: ":") ?? line.endIndex
            return (line[..<colon].lowercased(), line[colon...].dropFirst().trimmingCharacters(in: .whitespaces))
        }
        return (
            Int(lines[0].split(separator: " ")[1]) ?? 0, Dictionary(headers) { first, _ in first },
            parts.count > 1 ? String(parts[1]) : ""
        )
    }
}

/// A connection to a monitor.
final class Connection {
    private let descriptor: Int32

    init(to address: ListenAddress) throws {
        let storage: Data
        switch address {
        case .path(let path):
            var name = sockaddr_un()
            name.sun_family = sa_family_t(AF_UNIX)
            withUnsafeMutableBytes(of: &name.sun_path) { $0.copyBytes(from: Array(path.utf8)) }
            descriptor = socket(AF_UNIX, Int32(SOCK_STREAM.rawValue), 0)
            storage = withUnsafeBytes(of: &name) { Data($0) }
        case .loopback(let endpoint):
            var name = sockaddr_in()
            name.sin_family = sa_family_t(AF_INET)
            name.sin_port = endpoint.port.bigEndian
            name.sin_addr.s_addr = UInt32(0x7F00_0001).bigEndian
            descriptor = socket(AF_INET, Int32(SOCK_STREAM.rawValue), 0)
            storage = withUnsafeBytes(of: &name) { Data($0) }
        }
        let result = storage.withUnsafeBytes {
            connect(descriptor, $0.bindMemory(to: sockaddr.self).baseAddress, socklen_t($0.count))
        }
        guard result == 0 else { throw SystemCallError("connect to \(address)", code: errno) }
        // A receive timeout makes a test fail instead of hang.
        var patience = timeval(tv_sec: 30, tv_usec: 0)
        setsockopt(descriptor, SOL_SOCKET, SO_RCVTIMEO, &patience, socklen_t(MemoryLayout<timeval>.size))
    }

    deinit { close(descriptor) }

    func write(_ text: String) {
        let bytes = Array(text.utf8)
        var rest = bytes[...]
        while !rest.isEmpty {
            let count = rest.withUnsafeBytes { Glibc.send(descriptor, $0.baseAddress, $0.count, Int32(MSG_NOSIGNAL)) }
            guard count > 0 else { return }
            rest = rest.dropFirst(count)
        }
    }

    /// Reads until the data contains `text`, or the connection is closed.
    func read(until text: String) -> String {
        var answer: [UInt8] = []
        var buffer = [UInt8](repeating: 0, count: 65_536)
        while !String(decoding: answer, as: UTF8.self).contains(text) {
            let count = recv(descriptor, &buffer, buffer.count, 0)
            guard count > 0 else { break }
            answer += buffer[..<count]
        }
        return String(decoding: answer, as: UTF8.self)
    }

    func readToEnd() -> String { read(until: "\u{0}") }
}
