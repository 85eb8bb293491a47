import Configuration
import Reporting

/// A cluster whose resources and fencing are in a CIB already, so that only its membership needs a conversion.
enum PacemakerOnCman {
    static func corosyncConf(from ring: RingTranslation, nodes: [ConvertedNode], request: ConversionRequest)
        throws(ConfigurationError) -> String
    {
        let log = ring.log
        if request.fencing != nil || request.clusterName != nil || !request.wrappedTypes.isEmpty
            || request.storage.isInUse
        {
            let remedy = "omit the options for resources, storage and fencing, and change the CIB instead"
            log.refuse(nil, "Pacemaker manages this cluster, so only corosync.conf is written", remedy: remedy)
        }
        let text = ring.corosyncConf(of: ring.conf.name, nodes: nodes, isBridged: false)
        try ring.validate(text)
        FencingTranslation.accept(ring.root)
        for manager in ring.root.elements("rm") { manager.settle() }
        for heuristic in ring.disk?.heuristics ?? [] {
            log.note(.task, heuristic.line, "add a resource to the CIB that monitors the same as this heuristic")
        }
        ring.root.reportUnread(to: log)
        let task =
            "Pacemaker already manages this cluster, and `ringbridge upgrade` does not move it: schedule downtime, "
            + "and take its own CIB along as \(Documentation.path("docs/upgrade/convert-cluster-conf.md")) describes"
        log.note(.task, nil, task)
        return text
    }
}

extension ClusterConf {
    /// fence_pcmk passes cman's requests to Pacemaker.
    package var isFencedByPacemaker: Bool {
        fencing.methods.values.joined().flatMap(\.calls).contains {
            fencing.device(of: $0)?.agent?.split(separator: "/").last == "fence_pcmk"
        }
    }
}
