import Reporting
import UpgradeModel

/// A value in the CIB that the driver changes for a while.
package enum CIBSetting: Codable, Sendable, Hashable {
    case property(name: String)
    case standby(node: String)
    case parameter(resource: String, name: String)
    case meta(resource: String, name: String)
}

/// A setting with its value, or without one.
package struct CIBChange: Codable, Sendable, Hashable {
    package var setting: CIBSetting
    package var value: String?

    package init(_ setting: CIBSetting, _ value: String?) { (self.setting, self.value) = (setting, value) }
}

/// What the driver asks of a node. Each request can be repeated.
package enum AgentRequest: Codable, Sendable {
    // These change nothing.
    case observe(paths: [String], links: Bool)
    case readFile(path: String)
    case readCIB
    case readSetting(CIBSetting)
    /// The node's entry in the CIB, as XML.
    case readDefinition(node: String)
    /// The output of `corosync-cmapctl` and `corosync-quorumtool -l`, for a ring without a nodelist.
    case readMembers
    /// `ringbridge check --network`, with `key` in place of a key file that does not exist yet.
    case check(old: Rollout.File, new: Rollout.File, key: Rollout.File?, pacemaker: String?)
    /// The Pacemaker checks with this node's tools, on `cib` or else on the live CIB.
    case examine(cib: String?)
    /// Where the scheduler would run the resources with this node in standby.
    case simulateStandby(node: String)
    /// Captures corosync's packets until `sources` addresses were heard, among them `addresses`.
    case listen(sources: Int, addresses: [String])

    // These need the node's lock.
    case claim(takesOver: Bool)
    case change(CIBChange)
    /// Stops the cluster stack, and keeps it from starting at boot.
    case stop
    case write([Rollout.File])
    case delete(paths: [String])
    /// Unmasks the stack, enables `enabled`, and with `relayPorts` installs the relay.
    case install([Rollout.File], enabled: [ServiceUnit], relayPorts: [UInt16]?)
    case start([ServiceUnit])
    case enable([ServiceUnit])
    /// Stops csync2, or lets it run again.
    case suspendCopying(Bool)
    case setCIBAside
    case reload
    case renumber(node: String, id: UInt32, definition: String)
    case reopen
    case removeDropIns
    /// Stops and removes the relay, and closes those of `ports` that the driver opened.
    case removeRelay(ports: [UInt16])
    /// The packets that the relay has saved at each membership change.
    case deleteRecordings
    /// Removes the lock, and the program if the driver has copied it.
    case release

    /// The files whose content goes with it.
    package var files: [Rollout.File] {
        switch self {
        case .write(let files), .install(let files, _, _): files
        case .check(let old, let new, let key, _): [old, new] + (key.map { [$0] } ?? [])
        default: []
        }
    }

    package var changesSomething: Bool {
        switch self {
        case .observe, .readFile, .readCIB, .readSetting, .readDefinition, .readMembers, .check, .examine, .simulateStandby, .listen: false
        default: true
        }
    }
}

/// A node's answer. At most one field is set.
package struct AgentReply: Codable, Sendable {
    /// How a node's packets look on the wire.
    package enum Protection: String, Codable, Sendable {
        case plain
        case currentKey = "current-key"
        case otherKey = "other-key"
    }

    /// A `Finding` on its way.
    package struct Check: Codable, Sendable {
        private var severity: String
        private var subject: String
        private var file: String?
        private var line: Int?
        private var summary: String
        private var remedy: String?
        private var details: [String]

        package init(_ finding: Finding) {
            (severity, subject, file, line) = (finding.severity.rawValue, finding.subject, finding.place?.file, finding.place?.line)
            (summary, remedy, details) = (finding.summary, finding.remedy, finding.details)
        }

        package var finding: Finding {
            let place = file.map { ConfigurationPlace(file: $0, line: line) }
            return Finding(.init(rawValue: severity) ?? .critical, about: subject, at: place, summary, remedy: remedy, details: details)
        }
    }

    package var failure: Obstacle?
    package var report: NodeReport?
    package var text: String?
    package var bytes: [UInt8]?
    package var checks: [Check]?
    package var instances: [ResourceInstance]?
    /// By source address.
    package var heard: [String: Protection]?

    package init(failure: Obstacle? = nil, text: String? = nil) { (self.failure, self.text) = (failure, text) }
}
