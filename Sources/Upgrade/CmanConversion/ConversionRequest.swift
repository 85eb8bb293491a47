import Configuration
import Reporting

/// What a conversion needs beyond cluster.conf, other than for a bridge.
package struct ConversionRequest: Sendable, Equatable {
    /// The types that keep rgmanager's agent, although Pacemaker has one.
    package var wrappedTypes: Set<String> = []
    /// A cluster.conf whose fencing replaces that of the converted one.
    package var fencing: ClusterConf?
    /// The host of a corosync-qnetd that replaces the quorum disk.
    package var quorumDevice: String?
    /// The new name of a cluster with GFS2.
    package var clusterName: String?
    package var storage = HostStorage()
    package var target = ConversionTarget()
    /// By the name of a `<mysql>`, the parameters of the native agent that its running server has shown.
    package var mysqlServers: [String: [String: String]] = [:]
    /// Those with which the cluster runs; nil if only cluster.conf is known.
    package var timers: CmanTimerSettings?
    /// Whether `ringbridge upgrade` puts the result to use, so that the report omits the steps for a move by hand.
    package var isDriven = false

    package init() {}

    func check(against conf: ClusterConf, log: ConversionLog) {
        for type in wrappedTypes.intersection(WrapperTranslation.unwrappable).sorted() {
            log.refuse(
                nil,
                "<\(type)> cannot keep its old agent, which needs cman or manages what the new system manages itself",
                remedy: "omit --wrap \(type)"
            )
        }
        let names = conf.nodes.map(\.name)
        for node in fencing?.nodes ?? [] where !names.contains(node.name) {
            log.refuse(at: node.place, "the cluster has no node \(node.name)", remedy: "use \(Phrase.shortList(names))")
        }
        for resource in storage.dualPrimaries.map(\.resource) where !Identifiers.isPlain(resource) {
            log.refuse(nil, "\(resource) is not a resource of DRBD", remedy: "pass one --dual-primary for each name")
        }
        guard let quorumDevice, !Identifiers.isPlain(quorumDevice.replacing(":", with: ".")) else { return }
        log.refuse(nil, "--qdevice \(quorumDevice) is not a host", remedy: "give a name or an IP address")
    }
}
