import Glibc

/// A field of a cluster's protocol in PDML.
struct ShownField: Equatable, CustomStringConvertible {
    var name: String
    /// Its offset and size; nil if they are not compared.
    var place: String?
    /// Its bytes; empty if they are dissected elsewhere.
    var value: String
    /// Its displayed value.
    var show: String

    static func == (left: ShownField, right: ShownField) -> Bool {
        guard left.name == right.name, left.place == nil || right.place == nil || left.place == right.place else {
            return false
        }
        return left.value.isEmpty || right.value.isEmpty || left.value == right.value && left.show == right.show
    }

    var description: String { "\(name) at \(place ?? "its place"): \(show.prefix(40)), bytes \(value.prefix(40))" }
}

/// Finds the fields of clusters' protocols in PDML.
struct PDMLParser {
    /// The fields of each packet so far.
    var packets: [[ShownField]] = []
    private var packet: [ShownField] = []

    /// The layers below the cluster protocols, the packets' own metadata, and Wireshark's own names.
    private static let others: Set<String> = [
        "geninfo", "frame", "eth", "sll", "vlan", "ip", "ipv6", "udp", "tcp", "icmp", "icmpv6", "data", "ringbridge",
        "corosync_totemsrp",
        "_ws",
    ]

    /// Reads whole lines.
    mutating func read(_ text: ArraySlice<UInt8>) {
        var bytes = text.map { CChar(bitPattern: $0 == UInt8(ascii: "\n") ? 0 : $0) } + [0]
        bytes.withUnsafeMutableBufferPointer { buffer in
            guard var line = buffer.baseAddress.map({ UnsafePointer($0) }) else { return }
            let end = line + buffer.count
            while line < end {
                read(line: line)
                line += strlen(line) + 1
            }
        }
    }

    mutating func read(line: UnsafePointer<CChar>) {
        if strstr(line, "</packet>") != nil { return endPacket() }
        guard strstr(line, "<field ") != nil, let name = Self.attribute(" name=\"", in: line),
            let end = name.firstIndex(of: "."), !Self.others.contains(String(name[..<end])),
            let size = Self.attribute(" size=\"", in: line), size != "0",
            let position = Self.attribute(" pos=\"", in: line)
        else { return }
        let (show, value) = (Self.attribute(" show=\"", in: line) ?? "", Self.attribute(" value=\"", in: line) ?? "")
        // Structures have neither.
        if show.isEmpty, value.isEmpty, strstr(line, " bytes\"") == nil { return }
        packet.append(ShownField(name: name, place: "\(position)+\(size)", value: value, show: Self.plain(show)))
    }

    private mutating func endPacket() {
        packets.append(packet)
        packet.removeAll()
    }

    private static func attribute(_ name: StaticString, in line: UnsafePointer<CChar>) -> String? {
        let key = UnsafeRawPointer(name.utf8Start).assumingMemoryBound(to: CChar.self)
        guard let found = strstr(line, key) else { return nil }
        let start = found + name.utf8CodeUnitCount
        guard let end = strchr(start, CInt(UInt8(ascii: "\""))) else { return nil }
        return String(decoding: UnsafeRawBufferPointer(start: start, count: end - start), as: UTF8.self)
    }

    /// Without notation: tshark writes all digits of a hexadecimal number, whatever the field's width, and colons
    /// between bytes.
    private static func plain(_ show: String) -> String {
        if show.hasPrefix("0x") { return UInt64(show.dropFirst(2), radix: 16).map { String($0) } ?? show }
        return show.contains(":") ? show.filter { $0 != ":" } : show
    }
}
