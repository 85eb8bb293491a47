import CLinuxNet
import EngineKit
import Glibc
import LinuxRuntime
import WireFormat

/// Queries the clocks of other hosts (ICMP Timestamp, RFC 792). Needs CAP_NET_RAW.
package enum ClockSurvey {
    /// How far each host's clock is ahead of the local one, in milliseconds. Hosts that do not answer within `timeout`
    /// are left out; many never answer.
    package static func differences(
        to hosts: [IPAddress],
        timeout: Interval = .milliseconds(600)
    ) throws(SystemCallError) -> [IPAddress: Int] {
        let socket = FileDescriptor(
            owning: try SystemCallError.check(linuxnet_clock_open(), "query the clocks of other hosts")
        )
        let identifier = UInt16(truncatingIfNeeded: getpid())
        let begin = MonotonicClock.now()
        var asked: [IPAddress: Instant] = [:]
        for host in hosts where host.family == .ipv4 {
            var address = linuxnet_address(host)
            asked[host] = MonotonicClock.now()
            if linuxnet_clock_ask(socket.number, &address, identifier) < 0 { asked[host] = nil }
        }
        var differences: [IPAddress: Int] = [:]
        var source = linuxnet_address()
        var milliseconds: UInt32 = 0
        while differences.count < asked.count, PortSurvey.wait(for: socket.number, until: begin + timeout) {
            while linuxnet_clock_answer(socket.number, identifier, &source, &milliseconds) > 0 {
                guard let host = source.ipAddress, let question = asked[host] else { continue }
                // Assume that the host read its clock halfway through the round trip.
                let half = (MonotonicClock.now() - question).nanoseconds / 2_000_000
                differences[host] = difference(Int(milliseconds), from: millisecondsOfDay() - Int(half))
            }
        }
        return differences
    }

    /// `time` minus `own`, allowing for the wrap at midnight.
    package static func difference(_ time: Int, from own: Int) -> Int {
        let day = 86_400_000
        let ahead = ((time - own) % day + day) % day
        return ahead > day / 2 ? ahead - day : ahead
    }

    private static func millisecondsOfDay() -> Int {
        var time = timespec()
        clock_gettime(CLOCK_REALTIME, &time)
        return time.tv_sec % 86_400 * 1000 + time.tv_nsec / 1_000_000
    }
}
