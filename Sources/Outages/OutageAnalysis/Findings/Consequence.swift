import OutageLedger

/// Something that happened to the cluster because of a fault.
struct Consequence {
    enum Kind: String {
        case splitBrain = "split-brain"
        case quorumLost = "quorum-lost"
        case quorumAtRisk = "quorum-at-risk"
        case fencingFailed = "fencing-failed"
        case nodeFenced = "node-fenced"
        case ringStalled = "ring-stalled"
        case membershipChanged = "membership-changed"
        case proxyLeft = "proxy-left"
        case nodeRejoined = "node-rejoined"
        case quorumRegained = "quorum-regained"
        case hostTrouble = "host-trouble"
        case administration
        case daemonDied = "daemon-died"
        case operationFailed = "operation-failed"
        case agentError = "agent-error"
        case fenceDecided = "fence-decided"
        case recoveryPlanned = "recovery-planned"
        case thresholdReached = "threshold-reached"
        case fenceRequested = "fence-requested"
        case fenceRace = "fence-race"
        case versionChanged = "version-changed"
        case attributeChanged = "attribute-changed"
        case nodeDown = "node-down"
        case hostBooted = "host-booted"
        case resourceStarted = "resource-started"
        case resourceDown = "resource-down"
        case resourceNotRecovered = "resource-not-recovered"
    }

    var kind: Kind
    var moment: Moment
    /// The affected hosts.
    var hosts: [Host] = []
    var text: String
    /// How often it happened, if repeats are folded into it.
    var count = 1
    var line: Citation?
    var resource: String?
    /// For how long the resource was down before this start.
    var downtime: Int64?

    var citation: Citation? { line ?? (moment.frame > 0 ? .frame(moment.frame) : nil) }
}
