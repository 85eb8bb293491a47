/// Turns the recovery policy of a service and of its subtrees into meta attributes. All times are in seconds.
///
/// rgmanager forgets a failure once it has recovered the service. In Pacemaker, the same count that moves a service
/// also bars its node, so it must expire soon.
struct RecoveryTranslation {
    typealias Group = PacemakerConfiguration.Group

    static let shortestExpiry = 60
    private static let longestExpiry = 300
    /// Unlike 0, this threshold still lets a failed start move the service.
    private static let unlimited = "INFINITY"

    private let service: RgmanagerService
    private let nodeCount: Int
    private let subtrees: [Int: IndependentSubtree]
    private let target: ConversionTarget
    private let log: ConversionLog

    init(of service: RgmanagerService, nodes: [String], target: ConversionTarget, log: ConversionLog) {
        self.service = service
        nodeCount = nodes.count(where: service.mayRun)
        subtrees = IndependentSubtree.all(in: service, log: log)
        self.target = target
        self.log = log
    }

    func apply(to group: inout Group) {
        if service.recovery == .disable { disable(&group) } else { recover(&group) }
        for index in group.members.indices {
            if let subtree = subtree(of: group.members[index]) { isolate(index, of: &group, in: subtree) }
        }
        if restartLimit == nil, service.maximumRestarts != nil || service.restartExpiry != nil {
            log.note(.omitted, service.line, "the limit on restarts, which had no effect on this service")
        }
    }

    /// The id of what must run for the services that depend on this one.
    func essentialPart(of group: Group) -> String {
        guard group.members.last.flatMap(subtree)?.isCritical == false else { return group.id }
        return group.members.last { subtree(of: $0)?.isCritical != false }?.id ?? group.id
    }

    private var restartLimit: Int? {
        [.restart, .restartThenDisable].contains(service.recovery) ? service.maximumRestarts : nil
    }

    /// The failure that moves the service. On its only node, a restart is better than a wait for the expiry.
    private var threshold: Int? {
        guard nodeCount > 1 else { return nil }
        return service.recovery == .relocate ? 1 : restartLimit.map { $0 + 1 }
    }

    private func subtree(of member: PacemakerConfiguration.Primitive) -> IndependentSubtree? {
        member.origin.flatMap { subtrees[$0] }
    }

    private func recover(_ group: inout Group) {
        // A start that fails must get to each other node before it is tried on the first again.
        var expiry = min(Self.shortestExpiry * max(nodeCount - 1, 1), Self.longestExpiry)
        if restartLimit != nil, threshold != nil {
            expiry = countingTime(service.restartExpiry, in: group, line: service.line)
        }
        group.meta["failure-timeout"] = "\(expiry)s"
        group.meta["migration-threshold"] = threshold.map(String.init)
        if nodeCount > 1 {
            let text =
                "\(threshold == nil ? "a failed start" : "a failure that moves the service") bars its node for "
                + "\(expiry) s, where rgmanager could use it again at once; "
                + "without another usable node, the service is down until then"
            log.note(.downtime, service.line, text)
        }
        log.note(
            .behaviour,
            service.line,
            "a service without another node to go to no longer stays stopped, but is retried"
        )
        if service.recovery == .restartThenDisable {
            log.note(.behaviour, service.line, "restart-disable now recovers the service where rgmanager disabled it")
        }
    }

    /// For how long a failure counts towards a limit on restarts. The next monitor must still fall within that time.
    private func countingTime(_ configured: Int?, in group: Group, line: Int) -> Int {
        let interval = group.members.lazy.flatMap(\.operations).map(\.interval).max() ?? 0
        let time = min(configured ?? .max, max(Self.longestExpiry, 2 * interval))
        let text =
            "restarts now count for each resource separately, until it has not failed for \(time) s; "
            + "rarer failures never reach the limit"
        log.note(.behaviour, line, text)
        return time
    }

    /// A failure that expired would start the service again.
    private func disable(_ group: inout Group) {
        for index in group.members.indices where subtree(of: group.members[index]) == nil {
            group.members[index].respondToMonitor(with: .stop)
        }
        let text =
            "with recovery=\"disable\", a failed start bars its node until you run `pcs resource cleanup`"
        log.note(.downtime, service.line, text)
        let stop =
            "recovery=\"disable\" may leave the resources before the failed one running, "
            + "and lasts only until a cleanup, or until that node leaves"
        log.note(.behaviour, service.line, stop)
    }

    private func isolate(_ index: Int, of group: inout Group, in subtree: IndependentSubtree) {
        func contains(_ member: PacemakerConfiguration.Primitive?) -> Bool {
            member?.origin.map(subtree.origins.contains) == true
        }
        func note(_ topic: ConversionLog.Topic, _ text: String) { log.note(topic, subtree.line, text) }
        let isLast = contains(group.members.last)
        var member = group.members[index]
        // They must not go on without it: an application would write into the bare mount point.
        let hasUsers = group.members[index...].contains { contains($0) && $0.origin != member.origin }
        var failures: Int?
        if !subtree.isCritical, isLast, !contains(group.members.first), target.hasNonCriticalResources {
            member.meta["critical"] = "false"
            failures = (subtree.limit?.restarts ?? 0) + 1
            note(.behaviour, "a non-critical resource that has stopped starts again if its failure expires")
        } else if !subtree.isCritical, subtree.limit == nil, !hasUsers {
            // A group cannot stop a member without all later ones.
            member.respondToMonitor(with: .ignore)
            note(.behaviour, "a failure of the last resource of this non-critical subtree is now only reported")
        } else {
            if subtree.isCritical, let limit = subtree.limit, let threshold {
                failures = (limit.restarts + 1) * threshold
            } else if subtree.limit != nil {
                note(.behaviour, "this subtree is now restarted in place also beyond __max_restarts")
            }
            if !isLast { note(.downtime, "a restart of this subtree now also restarts the resources after it") }
        }
        member.meta["migration-threshold"] = failures.map(String.init) ?? Self.unlimited
        if failures != nil, let limit = subtree.limit {
            member.meta["failure-timeout"] = "\(countingTime(limit.seconds, in: group, line: subtree.line))s"
        }
        group.members[index] = member
    }
}

extension PacemakerConfiguration.Primitive {
    fileprivate mutating func respondToMonitor(with response: PacemakerConfiguration.Operation.FailureResponse) {
        for index in operations.indices where operations[index].name == .monitor { operations[index].onFail = response }
    }
}
