import Configuration
import EngineKit
import Glibc
import LinuxRuntime
import Reporting

extension PacemakerCIB {
    /// Where the text came from.
    enum Origin: Sendable, Equatable {
        /// A file that the administrator named.
        case file
        case live
        /// This node's cib.xml, with the reason why the live CIB could not be read.
        case disk(reason: String)
    }

    /// Where Pacemaker keeps the CIB. Only root and hacluster may read it.
    public static let standardPath = "/var/lib/pacemaker/cib/cib.xml"

    /// The largest CIB that is read, in bytes.
    static let sizeLimit = 128 << 20

    /// Reads the file at `path` once, so that it may be a pipe.
    public init(contentsOf path: String) throws(ConfigurationError) {
        let remedy = "if it is a CIB, pass \(Self.standardPath), which has no status section"
        try self.init(text: try ConfigurationFile.text(of: path, limit: Self.sizeLimit, ifLarger: remedy), file: path)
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
