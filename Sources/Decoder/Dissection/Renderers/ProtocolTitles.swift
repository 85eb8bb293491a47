/// The names of protocols in headings.
enum ProtocolTitles {
    /// A list, because a `switch` would make a `String` of the name for every heading.
    private static let titles: [(name: StaticString, title: StaticString)] = [
        ("eth", "Ethernet II"),
        ("vlan", "802.1Q Virtual LAN"),
        ("sll", "Linux cooked capture"),
        ("ip", "Internet Protocol Version 4"),
        ("ipv6", "Internet Protocol Version 6"),
        ("udp", "User Datagram Protocol"),
        ("tcp", "Transmission Control Protocol"),
        ("sctp", "Stream Control Transmission Protocol"),
        ("cman", "Cluster manager (cman)"),
        ("dlm", "Distributed lock manager"),
        ("knet", "Kronosnet"),
        ("totem", "Totem single ring protocol"),
        ("totempg", "Totem process groups"),
        ("sync", "Synchronisation of services"),
        ("cpg", "Closed process groups"),
        ("votequorum", "Votes and quorum"),
        ("cfg", "Configuration service"),
        ("cmap", "Configuration map"),
        ("pacemaker", "Pacemaker"),
        ("qdevice", "Corosync quorum device"),
        ("relay", "Ringbridge relay"),
        ("standby", "Ringbridge standby"),
        ("groupd1", "groupd of RHEL 5"),
        ("data", "Data"),
    ]

    /// The title of the protocol `name`; the name itself where there is no other.
    static func title(of name: StaticString) -> StaticString {
        titles.first { $0.name.isEqual(to: name) }?.title ?? name
    }
}
