/// What a cluster with Pacemaker is told.
struct PacemakerConfiguration: Sendable {
    /// How many nodes it has: `node1` and so on.
    var nodes: Int
    /// The timeout of corosync's token, in milliseconds.
    var token = 3000
    /// Whether a server beside the nodes has a vote, too, for one half if they are split.
    var hasQuorumDevice = false

    var names: [String] { (1...nodes).map { "node\($0)" } }

    /// The address of node number `node`.
    func address(_ node: Int) -> String { "10.77.3.\(node)" }

    /// The address of the quorum device's server.
    var quorumServer: String { address(nodes + 1) }

    /// How many there are who have a vote.
    var voters: Int { nodes + (hasQuorumDevice ? 1 : 0) }

    /// corosync.conf before the upgrade: over udpu, as corosync 2 has it too.
    var old: String { corosync(["transport: udpu", "crypto_cipher: none", "crypto_hash: none"]) }

    /// corosync.conf after it: over knet, encrypted with the key in `keyFile`.
    func new(keyFile: String) -> String {
        corosync([
            "transport: knet", "netmtu: 8000", "crypto_cipher: aes256", "crypto_hash: sha256", "keyfile: \(keyFile)",
            "interface {", "    linknumber: 0", "    mcastport: 5415", "}",
        ])
    }

    private func corosync(_ transport: [String]) -> String {
        """
        totem {
            version: 2
            cluster_name: pacemaker
            token: \(token)
            token_coefficient: 0
            \(transport.joined(separator: "\n    "))
        }
        nodelist {
        \((1...nodes).map { "    node {\n        nodeid: \($0)\n        name: node\($0)\n        ring0_addr: \(address($0))\n    }" }.joined(separator: "\n"))
        }
        quorum {
            provider: corosync_votequorum
            \(quorum.joined(separator: "\n    "))
        }
        logging {
            to_stderr: no
            to_syslog: no
            to_logfile: yes
            logfile: /var/log/corosync/corosync.log
            timestamp: on
        }

        """
    }

    private var quorum: [String] {
        guard hasQuorumDevice else { return ["two_node: \(nodes == 2 ? 1 : 0)"] }
        return [
            "device {", "    model: net", "    votes: 1", "    net {", "        host: \(quorumServer)", "        algorithm: ffsplit",
            "        tls: off", "    }", "}",
        ]
    }

    /// Whether nodes have Pacemaker 1.1 at first, to which a clone with a promoted instance is something else.
    private static let isOld = PacemakerSystems.pacemaker1 != nil
    private static let format = isOld ? (features: "3.0.14", schema: "2.10") : (features: "3.16.1", schema: "3.9")

    /// The cluster information base with which the old Pacemaker starts. A new cluster waits for nodes that may come: not for long here.
    let firstBase = """
        <cib crm_feature_set="\(format.features)" validate-with="pacemaker-\(format.schema)" admin_epoch="0" epoch="1" num_updates="0">
          <configuration>
            <crm_config><cluster_property_set id="options">
              <nvpair id="deadtime" name="dc-deadtime" value="2s"/>
            </cluster_property_set></crm_config>
            <nodes/><resources/><constraints/>
          </configuration>
          <status/>
        </cib>
        """

    /// What Pacemaker manages: two services, a database with one promoted instance, and a fencing device for all nodes.
    var resources: String {
        let service = { (id: String) in
            """
            <primitive id="\(id)" class="ocf" provider="pacemaker" type="Dummy">
              <operations><op id="\(id)-monitor" name="monitor" interval="5s" timeout="20s"/></operations>
            </primitive>
            """
        }
        let database = { (promoted: String, unpromoted: String) in
            """
            <primitive id="database" class="ocf" provider="pacemaker" type="Stateful"><operations>
              <op id="database-promoted" name="monitor" role="\(promoted)" interval="4s" timeout="20s"/>
              <op id="database-unpromoted" name="monitor" role="\(unpromoted)" interval="5s" timeout="20s"/>
            </operations></primitive>
            """
        }
        let clone = """
            <clone id="databases">
              <meta_attributes id="databases-meta"><nvpair id="databases-promotable" name="promotable" value="true"/></meta_attributes>
              \(database("Promoted", "Unpromoted"))
            </clone>
            """
        return """
            <resources>
              <primitive id="fencing" class="stonith" type="fence_line">
                <instance_attributes id="fencing-attributes">
                  <nvpair id="fencing-list" name="pcmk_host_list" value="\(names.joined(separator: " "))"/>
                  <nvpair id="fencing-check" name="pcmk_host_check" value="static-list"/>
                </instance_attributes>
              </primitive>
              \(service("web"))
              \(service("mail"))
              \(Self.isOld ? "<master id=\"databases\">\(database("Master", "Slave"))</master>" : clone)
            </resources>
            """
    }

    /// The resources that run once.
    static let single: Set<String> = ["fencing", "web", "mail", "database"]
}
