import CLinuxNet
import EngineKit
import Glibc
import LinuxRuntime
import WireFormat

/// Tests whether datagrams reach other hosts, without involving a program there: a host answers a datagram for a closed
/// port with an ICMP message.
package enum PortSurvey {
    /// The result of a probe.
    package enum Answer: Sendable, Hashable {
        /// The probe arrived, and the port is closed.
        case closed
        /// A firewall rejected the probe.
        case forbidden
        /// No host has the address, or there is no route to it.
        case noHost
        /// The probe exceeds the path MTU.
        case tooLarge
        /// No reply: a firewall dropped the probe, or the port is open.
        case nothing
    }

    /// Sends `size` bytes from `local` to each of `targets`, and retries until all have answered or `timeout` expires.
    package static func ask(
        _ targets: [Endpoint],
        size: Int = 0,
        from local: IPAddress,
        timeout: Interval = .milliseconds(1500)
    ) throws(SystemCallError) -> [Endpoint: Answer] {
        let socket = try DatagramSocket(bindingTo: Endpoint(local, 0), role: .node)
        let descriptor = socket.descriptor.number
        try SystemCallError.check(
            linuxnet_probe_prepare(descriptor, Int32(local.family.rawValue)),
            "enable ICMP error reports on a socket"
        )
        var answers: [Endpoint: Answer] = [:]
        let end = MonotonicClock.now() + timeout
        var isOver = false
        while !isOver {
            for target in targets where answers[target] == nil {
                var address = linuxnet_address(target.address)
                let result = linuxnet_probe_send(descriptor, &address, target.port, size)
                if result < 0 { answers[target] = Answer(error: -result) }
            }
            // Hosts limit the rate of ICMP errors.
            let round = min(end, MonotonicClock.now() + .milliseconds(500))
            while answers.count < targets.count, wait(for: descriptor, until: round) {
                readReports(descriptor, into: &answers)
            }
            isOver = answers.count >= targets.count || MonotonicClock.now() >= end
        }
        return targets.reduce(into: [:]) { $0[$1] = answers[$1] ?? .nothing }
    }

    private static func readReports(_ descriptor: Int32, into answers: inout [Endpoint: Answer]) {
        var report = linuxnet_report()
        while linuxnet_probe_report(descriptor, &report) > 0 {
            guard let address = report.target.ipAddress else { continue }
            let isForbidden = report.is_from_network != 0 && Self.isForbidden(report)
            answers[Endpoint(address, report.port)] = isForbidden ? .forbidden : Answer(error: report.error)
        }
        // Discard received datagrams: they carry no result, and would make `poll` return at once.
        var byte: UInt8 = 0
        while recv(descriptor, &byte, 1, Int32(MSG_DONTWAIT)) >= 0 {}
    }

    /// "Administratively prohibited" (RFC 792, RFC 1812 section 5.2.7.1; RFC 4443 section 3.1).
    private static func isForbidden(_ report: linuxnet_report) -> Bool {
        report.target.family == 4
            ? report.type == 3 && [9, 10, 13].contains(report.code)
            : report.type == 1 && [1, 5, 6].contains(report.code)
    }

    /// Whether `descriptor` became ready before `end`.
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
