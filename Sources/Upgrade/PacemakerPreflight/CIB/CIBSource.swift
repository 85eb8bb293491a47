import Applications
import Configuration
import EngineKit
import Glibc
import LinuxRuntime
import Reporting

extension PacemakerCIB {
    /// What the checks of an upgrade and of replicated services read.
    private static let selection = {
        let cloneOptions = CloneOption.allCases.map(\.rawValue)
        var selection = CIBSelection(names: ApplicationKind.parameterNames.union(cloneOptions + [nfsStateParameter]))
        selection.names.insert(infrastructureProperty)
        selection.isStateAttribute = { ReplicatedService.isStateAttribute($0) }
        selection.agentsWithHistory = [SAPEnqueue.agentType]
        return selection
    }()

    private static let infrastructureProperty = "cluster-infrastructure"

    /// The cluster layer on which Pacemaker last ran.
    package var infrastructure: String? { properties[named: Self.infrastructureProperty].value }

    /// Parses cib.xml or the output of `cibadmin --query`. `file` is for messages.
    public init(text: String, file: String) throws(ConfigurationError) {
        try self.init(text: text, file: file, keeping: Self.selection)
    }

    public init(contentsOf path: String) throws(ConfigurationError) {
        try self.init(contentsOf: path, keeping: Self.selection)
    }

    /// Reads the file at `path`. Without a path it reads the live CIB, or else this node's cib.xml; nil if neither can
    /// be read.
    public static func named(_ path: String?) throws(ConfigurationError) -> PacemakerCIB? {
        if let path { return try PacemakerCIB(contentsOf: path) }
        return try local(file: standardPath) { () throws(ClusterTool.Failure) in
            try ClusterTool.run("cibadmin", ["--query"], limit: sizeLimit, until: MonotonicClock.now() + .seconds(30))
        }
    }

    static func local(file: String, query: () throws(ClusterTool.Failure) -> ClusterTool.Answer)
        throws(ConfigurationError) -> Self?
    {
        let answer = Result(catching: query)
        let reason: String
        switch answer {
        case .success(let answer) where answer.status == 0:
            var cib = try PacemakerCIB(text: answer.output, file: "live CIB")
            cib.origin = .live
            return cib
        case .success(let answer): reason = "`cibadmin --query` failed with exit status \(answer.status)"
        case .failure(let failure): reason = failure.description
        }
        guard access(file, R_OK) == 0 else { return nil }
        var cib = try PacemakerCIB(contentsOf: file)
        cib.origin = .disk(reason: reason)
        return cib
    }
}
