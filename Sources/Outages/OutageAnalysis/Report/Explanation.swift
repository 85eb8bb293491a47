import OutageLedger

extension AnalysisReport {
    /// One step of the reasoning behind a finding.
    public struct Reason: Encodable, Sendable {
        /// The step, such as `place` or `witness`, or the name of a rule for chains.
        public var rule: String
        public var reason: String
    }
}

extension Consequence.Kind {
    /// Its place in the chain of an incident.
    var stage: String {
        switch self {
        case .hostTrouble, .administration, .daemonDied, .agentError, .operationFailed: "trigger"
        case .versionChanged, .attributeChanged: "trigger"
        case .ringStalled, .membershipChanged, .quorumLost, .quorumAtRisk, .splitBrain, .proxyLeft: "detection"
        case .fenceDecided, .recoveryPlanned, .thresholdReached: "decision"
        case .fenceRequested, .nodeFenced, .fencingFailed, .fenceRace: "fence"
        case .resourceStarted, .resourceDown, .resourceNotRecovered: "service"
        case .hostBooted, .nodeRejoined, .quorumRegained, .nodeDown: "recovery"
        }
    }
}

extension Incident {
    /// The maximum number of resources named in the outcome.
    private static let resourceLimit = 3

    /// Which nodes were fenced, and which services were down; nil if neither happened.
    func outcome(_ wording: Wording) -> String? {
        func hosts(_ kind: Consequence.Kind) -> [Host] {
            Set(consequences.filter { $0.kind == kind }.flatMap(\.hosts)).sorted()
        }
        var parts: [String] = []
        let fenced = hosts(.nodeFenced)
        let unfenced = hosts(.fencingFailed).filter { !fenced.contains($0) }
        if has(.fenceRace) { parts.append("\(wording.hosts(hosts(.fenceRace))) fenced each other") }
        if !fenced.isEmpty { parts.append("\(wording.hosts(fenced)) \(fenced.count == 1 ? "was" : "were") fenced") }
        if !unfenced.isEmpty { parts.append("\(wording.hosts(unfenced)) could not be fenced") }
        if has(.nodeDown) { parts.append("\(wording.hosts(hosts(.nodeDown))) did not return") }
        var seen: Set<String?> = []
        let services = consequences.filter { $0.kind == .resourceDown || $0.kind == .resourceStarted }
            .sorted { $0.downtime ?? .max > $1.downtime ?? .max }.filter { seen.insert($0.resource).inserted }
        parts += services.prefix(Self.resourceLimit).map(\.text)
        if services.count > Self.resourceLimit {
            let more = services.count - Self.resourceLimit
            parts.append("\(more) more \(more == 1 ? "resource was" : "resources were") down")
        }
        let blocked = consequences.filter { $0.kind == .resourceNotRecovered && !unfenced.isEmpty }
        parts += blocked.prefix(Self.resourceLimit).map(\.text)
        return parts.isEmpty ? nil : parts.joined(separator: "; ")
    }
}
