/// One system of a node.
package struct FileHost: Codable, Sendable, Hashable {
    package var node: String
    package var isNew: Bool

    package init(_ node: String, isNew: Bool) {
        self.node = node
        self.isNew = isNew
    }
}

/// The system whose local files of a service count: the last one on which the service has served.
package struct FileHolder: Codable, Sendable {
    package var host: FileHost
    var seenAt: Double
    /// For an old system, when the record began that the new ones have got, by the node's clock.
    package var recordStart: Int?
    /// Whether the workstation has its files, because no old system could take them yet.
    package var isSaved = false
    /// The systems that have got its files since the service stopped there.
    var receivers: [FileHost] = []

    package init(_ host: FileHost, seenAt: Double, recordStart: Int? = nil) {
        self.host = host
        self.seenAt = seenAt
        self.recordStart = recordStart
    }
}

/// What the records say about the local files of a service.
package struct LocalFileSummary {
    /// Without data, it has only settings and programs, which need no copy while it is stopped.
    package var hasData: Bool
    /// The old node on which a record has last seen it run.
    package var lastOwner: FileHolder?
    /// When that node's record was taken, and whether the service had stopped by then.
    package var recordedAt: Double?
    package var isRecordFinal = false
    /// Those of its trees that other services use too.
    package var commonTrees: [CommonTree] = []
    /// The data in /tmp that it had open on that node, or that its files name.
    package var temporary: [String] = []

    package init(hasData: Bool) { self.hasData = hasData }
}

struct FileHolders: PlanRecord {
    static let fileName = "local-files.json"

    var byService: [String: FileHolder] = [:]
    /// By service, its holder before the latest handover or rollback. That side has no later copy.
    var former: [String: FileHolder] = [:]
}
