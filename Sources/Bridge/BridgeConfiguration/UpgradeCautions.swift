import ClusterServices
import CmanNode
import Configuration
import Reporting
import WireFormat

/// Warnings for the operator before the bridge starts, about daemon settings that can harm the cluster even in an
/// upgrade without any failure.
package enum UpgradeCautions {
    /// A caution as a warning for the log.
    package static func warning(_ caution: Finding) -> ConfigurationWarning {
        ConfigurationWarning(
            caution.place ?? ConfigurationPlace(file: ""),
            "\(caution.summary): \(caution.remedy ?? "")"
        )
    }

    static let twoNodes = "with two_node, stopping the bridge causes a split brain: each node runs all services"

    /// The seconds that fenced must wait, because the bridge starts the proxies one at a time.
    private static let longEnough = 120

    /// Whether the list of all nodes, which a kernel sends in one packet as JOINCONF and MASTERVIEW, can crash the
    /// other kernels.
    package static func viewSize(of settings: BridgeSettings) -> Finding {
        let size = CmanNode.viewSize(
            of: settings.nodes.map { ($0.name, Endpoint($0.legacyAddress, settings.clusterConf.port)) }
        )
        let safe = CmanNode.unsafePayloads.lowerBound - 1
        let found = "the list of \(settings.nodes.count) nodes in cman's membership messages takes \(size) bytes"
        if size <= safe { return .ok("\(found); kernel cman accepts \(safe) safely", about: "views") }
        if settings.legacyAllowsUnsafeSizes {
            return .ok("\(found), which legacy.allowUnsafeSizes permits", about: "views")
        }
        // A longer list passes through the unsafe sizes while its nodes join.
        return Finding(
            .critical,
            about: "views",
            at: settings.clusterConf.place,
            "\(found), and more than \(safe) can crash the cman kernel module of 2005 when a node or a proxy joins",
            remedy:
                "if all these nodes have been members at the same time, their kernels do not have this bug: "
                + "set legacy.allowUnsafeSizes. "
                + "Otherwise remove unused nodes from cluster.conf, "
                + "or shorten the names (\(Documentation.path("docs/upgrade/bridge-messages.md#unsafe-sizes")))"
        )
    }

    /// The `knet_mtu` to suggest without knowing the network: the least that IPv6 allows.
    package static let safeKnetMTU = 1280

    /// libknet gives a link up if it goes down during a probe, and may not probe it again for 30 s
    /// (`threads_pmtud.c:503, 598@kn125`).
    package static func pathDiscovery(in conf: CorosyncConf) -> Finding? {
        guard let knet = conf.knet, knet.mtu == nil else { return nil }
        return Finding(
            .warning,
            about: "MTU",
            at: conf.place,
            "a restart or handover of the bridge during knet's path MTU discovery can cost quorum for 30 s",
            remedy: "set totem.knet_mtu to the network's MTU, or to \(safeKnetMTU), until the upgrade is done"
        )
    }

    /// All cautions for the files of both sides.
    package static func all(_ clusterConf: ClusterConf, _ corosyncConf: CorosyncConf) -> [Finding] {
        var cautions: [Finding] = []
        func add(
            _ subject: String,
            isGrave: Bool = false,
            at place: ConfigurationPlace? = nil,
            _ finding: String,
            _ remedy: String
        ) {
            cautions.append(
                Finding(
                    isGrave ? .critical : .warning,
                    about: subject,
                    at: place ?? clusterConf.place,
                    finding,
                    remedy: remedy
                )
            )
        }
        if !clusterConf.signsOfTotem.isEmpty {
            add(
                "generation",
                "\(clusterConf.signsOfTotem.joined(separator: ", ")) is for cman of RHEL 5 and 6, which speaks Totem",
                "the legacy side must run kernel cman (RHEL 4); the bridge cannot join such a cluster"
            )
        }
        if clusterConf.twoNode || corosyncConf.quorumOptions.twoNode {
            add(
                "two nodes",
                isGrave: true,
                at: clusterConf.twoNode ? clusterConf.place : corosyncConf.place,
                twoNodes,
                """
                add a third node first, or use the method cutover; the bridge starts only with allowSplitBrain \
                (\(Documentation.path("docs/upgrade/cman-to-corosync.md#two-nodes")))
                """
            )
        }
        // Without a fence device, fenced cannot fence any node.
        let delay = clusterConf.postJoinDelay ?? 6
        if clusterConf.hasFencing, delay >= 0, delay < longEnough {
            add(
                "fencing",
                isGrave: true,
                "fenced fences every non-member \(delay) s after it starts, including upgraded nodes",
                """
                write <fence_daemon post_join_delay=\"-1\"/> until the upgrade is done; \
                a starting fenced then waits for as long as any node is down
                """
            )
        }
        if clusterConf.nodes.contains(where: { $0.id == nil }) {
            add(
                "ids",
                "not every node has a nodeid",
                """
                ids are then assigned in join order; compare those of \(corosyncConf.place.file) with `cman_tool nodes`, and add them \
                to this file before you upgrade the first node
                """
            )
        }
        if let place = clusterConf.clusterFileSystem {
            add(
                "file systems",
                at: place,
                "the cluster has GFS, whose locks do not cross the bridge, so mounting it on both sides corrupts it",
                "mount it on one side only"
            )
        }
        return cautions
    }
}
