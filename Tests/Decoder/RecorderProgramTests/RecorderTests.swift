import Captures
import ClusterTransport
import EngineKit
import Foundation
import Logging
import TestSupport
import Testing

@testable import RecorderProgram

@Suite struct RecorderTests {
    private static func output(_ name: String) throws -> String {
        try String(contentsOfFile: "\(TestSupport.folder)/tools/quorumtool-\(name).txt", encoding: .utf8)
    }

    @Test(arguments: ["2.4.6-whole", "3.1.7-whole", "3.1.7-device-voting"])
    func aNewRingOrVoteIsAnotherState(_ name: String) throws {
        let output = try Self.output(name)
        let state = MembershipState(output)
        guard case .running(let ring, true, let votes?) = state else {
            Issue.record("\(state)")
            return
        }
        #expect(MembershipState(output.replacing(/Date:.*/, with: "Date: later")) == state)
        #expect(MembershipState(output.replacing(/Ring ID:.*/, with: "Ring ID: \(ring)0")) != state)
        #expect(MembershipState(output.replacing(/Total votes:.*/, with: "Total votes: \(votes + 1)")) != state)
        #expect(MembershipState(output.replacing("Yes", with: "No")) != state)
        // Output that ends anywhere is still some state.
        let states = (0...output.count).map { MembershipState(String(output.prefix($0))) }
        #expect(states.first == .stopped && states.last == state)
    }

    @Test func portsComeFromCorosyncConf() throws {
        let text = """
            totem {
                version: 2
                transport: udpu
                interface {
                    ringnumber: 0
                    mcastport: 65534
                }
            }
            nodelist {
                node {
                    ring0_addr: not-resolved.invalid
                }
            }
            quorum {
                provider: corosync_votequorum
                device {
                    model: net
                    net {
                        port: 7000
                    }
                }
            }

            """
        let expression = try RecorderSettings.filter(for: text, file: "corosync.conf").expression
        for part in ["udp portrange 65533-65535", "udp portrange 5404-5421", "tcp port 7000", "arp"] {
            #expect(expression.contains(part))
        }
        #expect(!expression.contains("21064"))
    }

    /// Runs a recorder second by second, with one packet each, and returns the seconds in its file and when it was
    /// closed.
    private func record(changes: Set<Int>, sizeLimit: Int = .max) throws -> (seconds: [Int64], closed: Int?) {
        let (folder, logger) = (try TemporaryFolder(), Logger(label: "test"))
        let flight = FlightRecorder(directory: folder.path, name: "node1", logger: logger)
        var incidents = IncidentRecorder(flight, aftermath: .seconds(3), sizeLimit: sizeLimit, logger: logger)
        var closed: Int?
        for second in 0..<20 {
            let now = Instant(nanoseconds: Int64(second) * 1_000_000_000)
            [UInt8](repeating: 0, count: 1000).withUnsafeBytes {
                flight.add(
                    CapturedPacket(frame: 0, time: Int64(second), linkType: .ethernet, originalLength: 1000, bytes: $0)
                )
            }
            if changes.contains(second) { incidents.noteChange(at: now) }
            let wasOpen = incidents.nextDeadline != nil
            incidents.advance(to: now)
            if wasOpen, incidents.nextDeadline == nil { closed = second }
            for _ in 0..<6000 where flight.isWriting { usleep(10_000) }
            // Saved immediately, because the node may be fenced.
            #expect((flight.latestFile != nil) == changes.contains { $0 <= second })
        }
        incidents.finish()
        let files = try FileManager.default.contentsOfDirectory(atPath: folder.path)
        try #require(files.count == 1)
        let reader = try PacketReader(path: "\(folder.path)/\(files[0])")
        var seconds: [Int64] = []
        while let packet = try reader.next() { seconds.append(packet.time) }
        return (seconds, closed)
    }

    @Test func changesInARowShareAFile() throws {
        let result = try record(changes: [5, 7, 9])
        #expect(result.seconds == Array(0...12) && result.closed == 12)
    }

    @Test func aFileIsBounded() throws {
        #expect(try record(changes: [5], sizeLimit: 7000).seconds == Array(0...6))
    }

    @Test func stoppingWritesTheRest() throws {
        let result = try record(changes: [18])
        #expect(result.seconds == Array(0...19) && result.closed == nil)
    }
}
