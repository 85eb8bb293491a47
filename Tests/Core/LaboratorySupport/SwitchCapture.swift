import Foundation
import Laboratory

/// A tcpdump that captures everything that crosses the switch.
package struct SwitchCapture: Sendable {
    /// The pcap file.
    package let file: String

    private let tcpdump: TestProcess

    init(to file: String, in laboratory: Laboratory) throws {
        self.file = file
        let command = ["tcpdump", "-i", "br0", "-U", "-s", "0", "-B", "131072", "-w", file]
        let tcpdump = try TestProcess("tcpdump", command, entering: laboratory.enterSwitch)
        guard waitUntil({ tcpdump.errorLines.contains { $0.contains("listening on") } }) else {
            throw CommandError(description: "tcpdump does not start: \(tcpdump.errorLines)")
        }
        self.tcpdump = tcpdump
    }

    /// Waits until every packet so far is in the file, and ends the capture. Throws if packets are missing.
    package func finish() throws {
        defer { tcpdump.stop() }
        // The kernel passes packets to tcpdump up to a second after it has counted them.
        let sofar = try counters()
        guard sofar.dropped == 0 else {
            throw CommandError(description: "the capture lacks \(sofar.dropped) packets that the kernel dropped")
        }
        guard try waitUntil({ try counters().captured >= sofar.received }) else {
            throw CommandError(
                description: "tcpdump does not write all \(sofar.received) packets: \(tcpdump.errorLines.suffix(1))"
            )
        }
    }

    private func counters() throws -> (captured: Int, received: Int, dropped: Int) {
        let known = tcpdump.errorLines.count
        tcpdump.kill(SIGUSR1)
        // tcpdump: 7 packets captured, 9 packets received by filter, 0 packets dropped by kernel
        var numbers: [Int] = []
        let hasAnswered = waitUntil {
            numbers = tcpdump.errorLines.dropFirst(known).first?.split(separator: " ").compactMap { Int($0) } ?? []
            return numbers.count >= 3
        }
        guard hasAnswered else {
            throw CommandError(description: "tcpdump does not report its counters: \(tcpdump.errorLines.suffix(3))")
        }
        return (numbers[0], numbers[1], numbers[2])
    }
}
