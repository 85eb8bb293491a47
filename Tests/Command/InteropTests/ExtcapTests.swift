import Captures
import Foundation
import LaboratorySupport
import TestSupport
import Testing

/// `ringbridge` as an extcap program, driven as Wireshark drives it: options alone, packets through a named pipe,
/// SIGTERM at the end.
@Suite(.slow, .enabled(if: Requirements.missing == nil, Comment(rawValue: Requirements.missing ?? "")))
struct ExtcapTests {
    private let testbed: Testbed
    private let host: Testbed.Host

    init() throws {
        testbed = try Testbed()
        host = try testbed.addHost(1, addresses: ["10.77.2.1"])
    }

    private func answer(_ arguments: [String]) throws -> [String] {
        try host.run([Ringbridge.program] + arguments).split(separator: "\n").map(String.init)
    }

    @Test func answersQuestions() throws {
        let interfaces = try answer(["--extcap-interfaces", "--extcap-version=4.0"])
        #expect(interfaces.first?.hasPrefix("extcap {version=") == true)
        #expect(interfaces.contains("interface {value=ringbridge-eth0}{display=Ringbridge: cluster packets of eth0}"))
        let linkTypes = try answer(["--extcap-dlts", "--extcap-interface", "ringbridge-eth0"])
        #expect(linkTypes == ["dlt {number=1}{name=EN10MB}{display=Ethernet}"])
        let options = try answer(["--extcap-config", "--extcap-interface", "ringbridge-eth0"])
        #expect(options.count == 2 && options[0].hasPrefix("arg {number=0}{call=--key}"))
    }

    /// Packets that a key matches are written decrypted, and non-cluster traffic is omitted.
    @Test func capturesDecrypted() throws {
        let (pipe, file) = ("\(testbed.folder)/pipe", "\(testbed.folder)/packets.pcap")
        try run(["mkfifo", pipe])
        let reader = try TestProcess("wireshark", ["sh", "-c", "exec cat '\(pipe)' > '\(file)'"])
        let key = "\(testbed.folder)/authkey"
        try FileManager.default.copyItem(atPath: TestSupport.path(of: "corosync/keys/authkey-256.bin"), toPath: key)
        let command = [
            Ringbridge.program, "--capture", "--extcap-interface", "ringbridge-lo", "--fifo", pipe, "--key", key,
        ]
        let capture = try host.start("extcap", command)
        func size() -> Int { (try? FileManager.default.attributesOfItem(atPath: file)[.size] as? Int) ?? 0 }
        // The header of the file is written when the capture has begun.
        #expect(waitUntil { size() > 0 }, "\(capture.errorLines)")
        let join = try #require(try TestSupport.datagrams(of: "corosync/needle2.4-udpu-aes256-sha1-form.pcap").first)
        for payload in [Array("no cluster says this".utf8), join.payload] {
            let message = "\(testbed.folder)/message"
            try Data(payload).write(to: URL(fileURLWithPath: message))
            // One write makes one datagram.
            try host.run(["bash", "-c", "cat '\(message)' > /dev/udp/127.0.0.1/5405"])
        }
        func messages() throws -> String {
            try Ringbridge.run(["decode", file, "-Y", "not icmp", "-T", "fields", "-e", "dialect", "-e", "message"])
        }
        // Until then the file may end inside a packet.
        #expect(waitUntil { (try? messages()) == "corosync-2\tjoin\n" })
        #expect(capture.stop())
        #expect(waitUntil { !reader.isRunning })
        #expect(try messages() == "corosync-2\tjoin\n")
    }
}
