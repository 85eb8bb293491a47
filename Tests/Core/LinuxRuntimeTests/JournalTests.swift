import CLinuxNet
import Foundation
import Logging
import TestSupport
import Testing

@testable import LinuxRuntime

/// The records sent to the journal, received at the test's own socket.
@Suite struct JournalTests {
    /// A datagram socket where the journal's would be.
    private final class Receiver {
        let path: String
        let descriptor: Int32
        private let folder: TemporaryFolder

        init() throws {
            folder = try TemporaryFolder()
            path = "\(folder.path)/socket"
            descriptor = socket(AF_UNIX, Int32(SOCK_DGRAM.rawValue) | Int32(SOCK_NONBLOCK.rawValue), 0)
            var address = sockaddr_un()
            address.sun_family = sa_family_t(AF_UNIX)
            let bytes = Array(path.utf8)
            try #require(bytes.count < MemoryLayout.size(ofValue: address.sun_path))
            withUnsafeMutableBytes(of: &address.sun_path) { $0.copyBytes(from: bytes) }
            let result = withUnsafePointer(to: &address) { pointer in
                pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) {
                    bind(descriptor, $0, socklen_t(MemoryLayout<sockaddr_un>.size))
                }
            }
            try #require(result == 0)
        }

        deinit { close(descriptor) }

        /// The fields of the next record, read as the journal reads them.
        func next() -> [String: String]? {
            var buffer = [UInt8](repeating: 0, count: 65_536)
            let count = recv(descriptor, &buffer, buffer.count, 0)
            guard count > 0 else { return nil }
            var rest = buffer[..<count]
            var fields: [String: String] = [:]
            while let end = rest.firstIndex(of: UInt8(ascii: "\n")) {
                let name = String(decoding: rest[..<end], as: UTF8.self)
                let size = rest[(end + 1)..<(end + 9)].reversed().reduce(0) { $0 << 8 | Int($1) }
                let value = rest[(end + 9)...].prefix(size)
                fields[name] = String(decoding: value, as: UTF8.self)
                rest = rest[(value.endIndex + 1)...]
            }
            return fields
        }
    }

    private func logger(_ receiver: Receiver) -> Logger {
        Logger(label: "bridge") { LineLogHandler(program: $0, journal: Journal(path: receiver.path)) }
    }

    @Test func aRecordHasPriorityAndFields() throws {
        let receiver = try Receiver()
        var logger = logger(receiver)
        logger[metadataKey: "cluster"] = "alpha"
        logger.warning("node 3 is gone", metadata: ["node": "3", "side": "legacy"])
        #expect(
            receiver.next() == [
                "MESSAGE": "node 3 is gone", "PRIORITY": "4", "SYSLOG_IDENTIFIER": "ringbridge",
                "RINGBRIDGE_PROGRAM": "bridge",
                "RINGBRIDGE_CLUSTER": "alpha", "RINGBRIDGE_NODE": "3", "RINGBRIDGE_SIDE": "legacy",
            ]
        )
    }

    /// A name from the network contains newlines and terminal escape sequences.
    @Test func textStaysText() throws {
        let receiver = try Receiver()
        let name = "x\nPRIORITY=0\n_UID=0\u{1B}[2J"
        logger(receiver).info("\(name) joined", metadata: ["node": "\(name)"])
        let fields = try #require(receiver.next())
        #expect(fields["PRIORITY"] == "6" && fields["_UID"] == nil && fields["RINGBRIDGE_NODE"] == name)
        #expect(fields["MESSAGE"] == "x\n    PRIORITY=0\n    _UID=0\\x1b[2J joined")
    }

    /// Without a reader, a record that does not fit is refused immediately, and goes to standard error.
    @Test func aFullJournalKeepsNobodyWaiting() throws {
        let receiver = try Receiver()
        let journal = Journal(path: receiver.path)
        let record = JournalRecord("text", level: .info, program: "bridge")
        var taken = 0
        while taken < 100_000, journal.send(record) { taken += 1 }
        #expect(taken > 0 && taken < 100_000)
        #expect(receiver.next() != nil)
        #expect(journal.send(record))
        #expect(!Journal(path: receiver.path + "-of-nobody").send(record))
    }

    /// JOURNAL_STREAM is inherited by programs whose standard error leads elsewhere.
    @Test func theStreamIsToldByDeviceAndInode() throws {
        let folder = try TemporaryFolder()
        let path = try folder.write("log", "")
        let descriptor = open(path, O_RDONLY)
        defer { close(descriptor) }
        var found = stat()
        try #require(fstat(descriptor, &found) == 0)
        #expect(Journal.isStream("\(found.st_dev):\(found.st_ino)", descriptor))
        #expect(!Journal.isStream("\(found.st_dev):\(found.st_ino + 1)", descriptor))
        #expect(!Journal.isStream(nil, descriptor))
    }
}
