import CPcap

extension LiveCapture {
    /// The interfaces that this user can capture on, as libpcap lists them.
    public static func interfaces() throws(CaptureError) -> [(name: String, description: String)] {
        var message = [CChar](repeating: 0, count: Int(PCAP_ERRBUF_SIZE))
        var first: UnsafeMutablePointer<pcap_if_t>?
        guard pcap_findalldevs(&first, &message) == 0 else {
            throw CaptureError(
                path: "interfaces",
                reason: String(decoding: message.prefix { $0 != 0 }.map(UInt8.init(bitPattern:)), as: UTF8.self)
            )
        }
        defer { pcap_freealldevs(first) }
        var result: [(name: String, description: String)] = []
        var next = first
        while let interface = next?.pointee {
            result.append((String(cString: interface.name), interface.description.map { String(cString: $0) } ?? ""))
            next = interface.next
        }
        return result
    }
}
