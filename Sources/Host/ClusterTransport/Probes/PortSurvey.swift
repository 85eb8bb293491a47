import CLinuxNet
import EngineKit
import Glibc
import LinuxRuntime
import WireFormat

/// Asks other hosts whether datagrams reach them, without speaking to any program there: a host answers a datagram for a port on which nobody
/// listens with an ICMP message.
package enum PortSurvey {
    /// What became of a datagram.
    package enum Answer: Sendable, Hashable {
        /// It came through, and nobody listens there.
        case closed
        /// A firewall refused it, and said so.
        case forbidden
        /// No host has the address, or no way leads there.
        case noHost
        /// It is larger than what the way takes in one piece.
        case tooLarge
        /// Nothing was heard: a firewall dropped it, or somebody listens there.
        case nothing
    }

    /// Sends `size` bytes to each of `targets` from `local`, and again where nothing is heard, until all have answered or `patience` is over.
    package static func ask(
        _ targets: [Endpoint],
        size: Int = 0,
        from local: IPAddress,
        patience: Interval = .milliseconds(1500)
    ) throws(SystemCallError) -> [Endpoint: Answer] {
        let socket = try DatagramSocket(bindingTo: Endpoint(local, 0), role: .node)
        let descriptor = socket.descriptor.number
        try SystemCallError.check(linuxnet_probe_prepare(descriptor, Int32(local.family.rawValue)), "enable ICMP error reports on a socket")
        var answers: [Endpoint: Answer] = [:]
        let end = MonotonicClock.now() + patience
        var isOver = false
        while !isOver {
            for target in targets where answers[target] == nil {
                var address = linuxnet_address(target.address)
                let result = linuxnet_probe_send(descriptor, &address, target.port, size)
                if result < 0 { answers[target] = Answer(error: -result) }
            }
            // Hosts send few such messages a second.
            let round = min(end, MonotonicClock.now() + .milliseconds(500))
            while answers.count < targets.count, wait(for: descriptor, until: round) { takeReports(descriptor, into: &answers) }
            isOver = answers.count >= targets.count || MonotonicClock.now() >= end
        }
        return targets.reduce(into: [:]) { $0[$1] = answers[$1] ?? .nothing }
    }

    private static func takeReports(_ descriptor: Int32, into answers: inout [Endpoint: Answer]) {
        var report = linuxnet_report()
        while linuxnet_probe_report(descriptor, &report) > 0 {
            guard let address = report.target.ipAddress else { continue }
            let isForbidden = report.is_from_network != 0 && Self.isForbidden(report)
            answers[Endpoint(address, report.port)] = isForbidden ? .forbidden : Answer(error: report.error)
        }
        // A datagram that came in says nothing here, but would keep the wait from waiting.
        var byte: UInt8 = 0
        while recv(descriptor, &byte, 1, Int32(MSG_DONTWAIT)) >= 0 {}
    }

    /// "Administratively prohibited" (RFC 792, RFC 1812 section 5.2.7.1; RFC 4443 section 3.1).
    private static func isForbidden(_ report: linuxnet_report) -> Bool {
        report.target.family == 4
            ? report.type == 3 && [9, 10, 13].contains(report.code) : report.type == 1 && [1, 5, 6].contains(report.code)
    }

    /// Whether something happened at `descriptor` before `end`.
    static func wait(for descriptor: Int32, until end: Instant) -> Bool {
        var watched = pollfd(fd: descriptor, events: Int16(POLLIN), revents: 0)
        let rest = (end - MonotonicClock.now()).nanoseconds
        return rest > 0 && poll(&watched, 1, Int32(min(rest / 1_000_000 + 1, 10_000))) > 0
    }
}

extension PortSurvey.Answer {
    fileprivate init(error: Int32) {
        self =
            switch error {
            case ECONNREFUSED: .closed
            case EMSGSIZE: .tooLarge
            case EPERM, EACCES: .forbidden
            default: .noHost
            }
    }
}
