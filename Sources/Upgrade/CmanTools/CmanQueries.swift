/// How a node is asked for its report.
extension CmanReport {
    static let statusQuery = ShellCommand(.survey, ["cman_status"], text: "cman_tool status")
    /// A file that does not arrive whole is no XML. bash 3.0 drops DEL from an output, so it travels as STX, which XML
    /// forbids.
    static let fileQuery = ShellCommand(
        #"tr '\177' '\002' < \#(ClusterConfRevision.path)"#,
        text: "read \(ClusterConfRevision.path)"
    )
    package static let hostQuery = ShellCommand(.survey, ["host_name"], text: "uname -n")

    /// The entries of `lockUsers`.
    package static let volumeDaemon = "clvmd"
    package static func lockUser(at directory: String) -> String { "GFS at \(directory)" }

    /// `generation` is nil until `plan` has found it.
    package static func queries(for generation: CmanGeneration?) -> [ShellCommand] {
        let common: [ShellCommand] = [
            hostQuery, ShellCommand(.survey, ["print_boot_id"], text: "read the boot's id"), .has("cman_tool"),
            .has("systemctl"), statusQuery, ShellCommand(.survey, ["cman_nodes"], text: "cman_tool nodes"),
            ShellCommand(.survey, ["list_services"], text: "clustat -x"), fileQuery,
            ShellCommand(.survey, ["list_gfs_mounts"], text: ShellCommand.mounts.text), .runs(volumeDaemon),
        ]
        guard let generation else { return common }
        // ccsd comes first, because its first client can make it rewrite the file.
        return (generation.hasCCSD ? [CCSD.query] : []) + common + [fencingQuery(generation)]
    }

    /// `answers` are those to `queries`. `describe` reads cluster.conf.
    package init(of generation: CmanGeneration?, answers: some Collection<ShellAnswer>, describe: ([UInt8]) -> File?)
        throws(UnknownAnswer)
    {
        self.init()
        var rest = answers[...]
        let served = generation?.hasCCSD == true ? rest.removeFirst() : nil
        host = try rest.removeFirst().listing()
        bootID = try rest.removeFirst().listing()
        hasCmanTool = try rest.removeFirst().holds()
        hasSystemd = try rest.removeFirst().holds()
        let status = CmanStatus(try rest.removeFirst().listing())
        let nodes = rest.removeFirst()
        if status.membership(nodes: "") != nil {
            membership = status.membership(nodes: try nodes.listing())
            if let served { ccsd = try CCSD.answer(served) }
        }
        let clustat = rest.removeFirst()
        clustatFailure = clustat.verdict.cause
        if clustatFailure == nil {
            services = CmanOutput.services(clustat: clustat.body.output)
            if services == nil, clustat.output.contains("<group") { clustatFailure = "its output is not well-formed" }
        }
        file = describe(Self.content(of: rest.removeFirst()))
        lockUsers = try rest.removeFirst().listing().split(separator: "\n").map {
            Self.lockUser(at: String($0).replacing("\\040", with: " "))
        }
        if try rest.removeFirst().holds() { lockUsers.append(Self.volumeDaemon) }
        hasVictim = rest.first?.verdict ?? .absent
    }

    /// From the answer to `fileQuery`.
    static func content(of answer: ShellAnswer) -> [UInt8] {
        answer.bytes.map { $0 == UInt8(ascii: "\u{02}") ? UInt8(ascii: "\u{7F}") : $0 }
    }

    private static func fencingQuery(_ generation: CmanGeneration) -> ShellCommand {
        let (heading, listing) =
            switch generation {
            case .kernel: ("GID LID", ["cat", "/proc/cluster/services"])
            case .openais: ("level name", ["group_tool", "ls"])
            case .corosync: ("victim count", ["fence_tool", "ls"])
            }
        return ShellCommand(.survey, ["has_victim", heading] + listing, text: listing.joined(separator: " "))
    }
}
