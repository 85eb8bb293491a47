/// Configuration files that the tests of several parts start from.
package enum SampleFiles {
    package static let corosyncConf = """
        # comment
        totem {
            version: 2
            cluster_name: alpha
            transport: udpu
            token: 5000
            token_coefficient: 0
            interface {
                ringnumber: 0
                mcastport: 5410
            }
        }
        nodelist {
            node {
                nodeid: 7
                name: seven
                ring0_addr: 10.0.0.7
                quorum_votes: 3
            }
            node {
                nodeid: 9
                ring0_addr: 10.0.0.9
            }
        }
        quorum {
            provider: corosync_votequorum
            two_node: 1
        }
        """

    package static let bridgedClusterConf = """
        <cluster name="alpha" config_version="3">
          <clusternodes>
            <clusternode name="node1" votes="1"/>
            <clusternode name="node2" votes="2" nodeid="2"/>
          </clusternodes>
        </cluster>
        """

    package static let bridgedCorosyncConf = """
        totem {
          version: 2
          transport: udpu
        }
        nodelist {
          node {
            nodeid: 2
            name: node2
            ring0_addr: 10.0.1.2
          }
          node {
            nodeid: 1
            name: node1
            ring0_addr: 10.0.1.1
          }
        }
        """

    /// A piece of `corosyncConf`, what someone might type instead, and a part of the resulting error.
    package static let corosyncMistakes: [(String, String, String)] = [
        ("totem {", "totem\n{", "`totem` is not valid in corosync.conf"), ("totem {", "Totem {", "case-sensitive"),
        ("totem {", "totem {version: 2", "alone on its line"), ("totem {", "totm {", "no totem section"),
        ("totem {\n", "", "closing brace too many"), ("\n", "\r", "carriage returns"),
        ("# comment\n", "\u{FEFF}", "byte order mark"),
        ("5000", "5000 # ms", "a comment needs a line of its own"), ("5000", "\"5000\"", "no quotes"),
        (" 5000", "\u{A0}5000", "non-breaking space"),
        ("5000", "5", "token: 5 is out of range; write a whole number from 30 to 3600000"),
        ("two_node: 1", "two_node: yes", "write 0 or 1"), ("udpu", "UDPU", "values are case-sensitive"),
    ]
}
