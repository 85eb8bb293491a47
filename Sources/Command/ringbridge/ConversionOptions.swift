import ArgumentParser
import CmanConversion
import Configuration

/// The options that `convert` and `upgrade plan` have for a cluster.conf.
struct ConversionOptions: ParsableArguments {
    @Option(
        help: ArgumentHelp(
            "From cman: keep rgmanager's agent for this type of resource, such as apache or script.",
            valueName: "type"
        )
    )
    var wrap: [String] = []

    @Option(
        help: ArgumentHelp(
            "From cman: a copy of cluster.conf with the fence devices for Pacemaker.",
            valueName: "file"
        ),
        completion: .file()
    )
    var fencing: String?

    @Option(help: ArgumentHelp("From cman: replace the quorum disk with this corosync-qnetd.", valueName: "host"))
    var qdevice: String?

    @Option(
        help: ArgumentHelp("From cman, with GFS2: the cluster's new name; by default NAME-pcmk.", valueName: "name")
    )
    var clusterName: String?

    var isEmpty: Bool { wrap.isEmpty && fencing == nil && qdevice == nil && clusterName == nil }

    func read() throws -> ConversionRequest {
        var request = ConversionRequest()
        request.wrappedTypes = Set(wrap)
        request.quorumDevice = qdevice
        request.clusterName = clusterName
        request.fencing = try fencing.map {
            try ClusterConf(text: ConfigurationFile.text(of: $0), file: $0, isOnTotem: true)
        }
        return request
    }
}

/// What only `convert` must be told, because it asks no node.
struct SiteOptions: ParsableArguments {
    @Option(
        help: ArgumentHelp(
            "For a cluster.conf: a node's /etc/fstab, whose GFS2 mounts become clones.",
            valueName: "file"
        ),
        completion: .file()
    )
    var fstab: String?

    @Option(help: ArgumentHelp("For a cluster.conf: a volume group that clvmd manages. Repeatable.", valueName: "name"))
    var sharedVg: [String] = []

    @Option(
        help: ArgumentHelp("For a cluster.conf: a DRBD resource with two primaries. Repeatable.", valueName: "name")
    )
    var dualPrimary: [String] = []

    var isEmpty: Bool { fstab == nil && sharedVg.isEmpty && dualPrimary.isEmpty }

    func add(to request: inout ConversionRequest) throws {
        let entries = try fstab.map { HostStorage.entries(in: try ConfigurationFile.text(of: $0)) } ?? []
        request.storage.mounts = entries.filter(\.isGFS)
        request.storage.otherMounts = entries.filter { !$0.isGFS }
        request.storage.clusteredGroups = Set(sharedVg)
        request.storage.dualPrimaries = Set(dualPrimary).sorted().map { .init($0) }
    }
}
