/// Small files that corosync 2 accepts.
enum OldConfiguration {
    /// `totem` holds the lines of section totem that differ; `nodes` those of each node.
    static func text(
        totem: String = "secauth: off\ntransport: udpu",
        nodes: [String] = nodes(2),
        quorum: String = "two_node: 1"
    ) -> String {
        """
        # The cluster of the example.
        totem {
        version: 2
        cluster_name: example
        \(totem)
        }

        nodelist {
        \(nodes.map { "    node {\n\($0)\n    }" }.joined(separator: "\n"))
        }

        quorum {
            provider: corosync_votequorum
            \(quorum)
        }

        logging {
            # Only here.
            to_syslog: yes
        }

        """
    }

    /// Nodes 1 to `count` on loopback addresses.
    static func nodes(_ count: Int) -> [String] {
        (1...count).map { "        ring0_addr: 127.0.0.\($0)\n        name: node\($0)\n        nodeid: \($0)" }
    }
}
