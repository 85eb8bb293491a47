import Compat

/// The corosync.conf that `compat --config` reads.
struct UserSettingsTarget: FuzzTarget {
    static let seed = """
        totem {
            secauth: on
            token: 5000
            keyfile: /etc/corosync/authkey
            interface {
                linknumber: 1
                knet_transport: sctp
            }
        }
        nodelist {
            node {
                ring1_addr: 10.0.1.1
                quorum_votes: 2
            }
        }
        quorum {
            two_node: 1
        }
        """

    func run(_ input: UnsafeRawBufferPointer) {
        _ = try? UserSettings(text: String(decoding: input, as: UTF8.self), path: "/corosync.conf")
    }
}
