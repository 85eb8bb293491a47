import Dissection
import TotemWire

/// A field for which Wireshark has a name of its own.
struct WiresharkTwin {
    /// Our name.
    var name: String
    /// The message in which Wireshark uses that name; empty for all messages.
    var message: String
    /// Wireshark's name.
    var theirs: String

    /// The message for each prefix of Wireshark's field names.
    private static let owners: [String: TotemMessageKind] = [
        "orf_token": .token, "mcast": .mcast, "memb_join": .join, "memb_commit_token": .commitToken,
    ]

    /// The fields that are bytes or structures in Wireshark.
    private static let others: Set<String> = [
        "ip_address.addr", "ip_address.addr4", "ip_address.addr4_padding", "ip_address.addr6", "mcast.system_from",
    ]

    /// The twins of numeric fields, sorted by name.
    static let all: [WiresharkTwin] = WiresharkNames.names.sorted { $0.key < $1.key }.flatMap {
        theirs,
        ours -> [WiresharkTwin] in
        let parts = theirs.split(separator: ".").map(String.init)
        guard parts.count == 3, parts[0] == "corosync_totemsrp", !others.contains("\(parts[1]).\(parts[2])") else {
            return []
        }
        let message = owners[parts[1]]?.name.description ?? ""
        return ours.split(separator: ",").map { name in
            WiresharkTwin(name: String(name.split(separator: " ").last ?? ""), message: message, theirs: theirs)
        }
    }
}
