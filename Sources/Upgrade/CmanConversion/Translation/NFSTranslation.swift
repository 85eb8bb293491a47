import Configuration

/// Translates NFS servers and exports, which inherit parameters from the resources above them.
struct NFSTranslation {
    /// What a resource passes to its children.
    struct Inheritance {
        fileprivate var mountPoint: String?
        fileprivate var path: String?
        fileprivate var fsid: String?

        /// What `resource` passes on, if it receives `self`.
        func passed(through resource: ResourceTree) -> Inheritance {
            let element = resource.definition
            switch resource.type {
            case .fs, .netfs, .clusterfs:
                return Inheritance(mountPoint: element.peek("mountpoint"), fsid: element.peek("fsid"))
            case .nfsexport:
                return Inheritance(path: element.take("path") ?? mountPoint, fsid: element.take("fsid") ?? fsid)
            case .nfsserver: return Inheritance(path: element.take("path") ?? mountPoint)
            case .nfsclient: return Inheritance(path: element.take("path") ?? path, fsid: element.take("fsid") ?? fsid)
            default: return Inheritance()
            }
        }
    }

    static let serverAgent = PacemakerConfiguration.Agent.heartbeat("nfsserver")
    static let exportAgent = PacemakerConfiguration.Agent.heartbeat("exportfs")
    private static let fsidOption = "fsid="

    private let log: ConversionLog
    private let needsIDs: Bool
    private let configuredIDs: Set<String>
    private var assignedIDs: [String: String] = [:]
    private var lastAssignedID = 0

    /// `resources` are those of all services.
    init(resources: [ResourceTree], target: ConversionTarget, log: ConversionLog) {
        needsIDs = !target.hasOptionalFSID
        self.log = log
        let elements = resources.map(\.definition)
        configuredIDs = Set(
            elements.compactMap { $0.peek("fsid") } + elements.compactMap { Self.fsid(in: $0.peek("options")) }
        )
    }

    func server(_ element: ConfElement, _ values: Inheritance) -> AgentTranslation.Result {
        let directory = "\(path(of: element, values))/\(element.take("nfspath") ?? ".clumanager/nfs")"
        return AgentTranslation.Result(Self.serverAgent, ["nfs_shared_infodir": directory])
    }

    mutating func export(_ element: ConfElement, _ values: Inheritance) -> AgentTranslation.Result {
        let directory = path(of: element, values)
        let options = element.take("options")
        let fsid = Self.fsid(in: options) ?? values.fsid ?? assignID(to: directory, line: element.line)
        let target = AgentTranslation(element: element, log: log).required("target")
        return AgentTranslation.Result(
            Self.exportAgent,
            ["clientspec": target, "directory": directory, "fsid": fsid, "options": options]
        )
    }

    private func path(of element: ConfElement, _ values: Inheritance) -> String {
        if let path = values.path { return path }
        log.refuse(element.line, "<\(element.name)> has no path, and inherits none", remedy: "add the attribute path")
        return ""
    }

    /// Older versions of the exportfs agent require an fsid.
    private mutating func assignID(to directory: String, line: Int) -> String? {
        guard needsIDs else { return nil }
        if let id = assignedIDs[directory] { return id }
        repeat { lastAssignedID += 1 } while configuredIDs.contains("\(lastAssignedID)")
        let id = "\(lastAssignedID)"
        assignedIDs[directory] = id
        let text =
            "the export of \(directory) had no fsid and gets \(id), so its clients must remount it; "
            + "a --release whose exportfs needs none, such as rhel-9 or debian-13, avoids that"
        log.note(.downtime, line, text)
        return id
    }

    private static func fsid(in options: String?) -> String? {
        options?.split(separator: ",").last { $0.hasPrefix(fsidOption) }.map { String($0.dropFirst(fsidOption.count)) }
    }
}
