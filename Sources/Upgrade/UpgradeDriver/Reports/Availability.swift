import Applications
import UpgradeModel

/// What a primary knows of the time around its promotion, in seconds since 1970.
struct CommitTimes: Codable, Equatable {
    /// The last commit of its predecessor, which serves its clients for a part of the demotion.
    var lastOfPredecessor: Double?
    /// Since when it has had the standbys that synchronous commits wait for.
    var possibleSince: Double?
}

/// Follows Pacemaker's operation history from survey to survey.
///
/// The CIB keeps only the latest action of a resource on each node, so a stop can be overwritten before it is seen. The
/// interruption then counts from the last moment at which Pacemaker was idle. Only one that begins with a
/// failure can be too short.
package struct Availability: PlanRecord, Equatable {
    /// An instance that serves clients, and the operation that made it do so.
    private struct Run: Codable, Equatable {
        var node: String
        var operation: ResourceOperation?
        var bootID: String?

        /// A probe replaces the history of a resource that keeps running.
        func continues(_ earlier: Run) -> Bool {
            // After a reboot, the same actions get the same call ids.
            if node == earlier.node, let bootID, let former = earlier.bootID, bootID != former { return false }
            guard let operation, operation.task != .migrateFrom else { return node == earlier.node || operation != nil }
            // So do those after a restart of Pacemaker.
            if let start = operation.start, let former = earlier.operation?.start,
                start > former + operation.seconds + Availability.resolution
            {
                return false
            }
            return node == earlier.node && operation.call == earlier.operation?.call
        }
    }

    package static let fileName = "availability.json"
    /// Pacemaker records whole seconds.
    static let resolution = 1.0
    /// After so many seconds without a survey, the history may have lost whole moves and failures.
    private static let longestAbsence = 60.0

    private(set) var interruptions: [Interruption] = []
    private(set) var gaps: [RedundancyGap] = []
    /// When the record began. Release 0.1.0 kept none.
    private(set) var since: Double?
    /// By resource, as last seen in service.
    private var runs: [String: [Run]] = [:]
    private var promotable: Set<String> = []
    /// By resource, the nodes of the copies that commits wait for.
    private var partners: [String: Set<String>] = [:]
    private var idleAt: Double?
    /// The first stop or demotion of each resource since then.
    private var stoppedAt: [String: Double] = [:]
    /// The primaries that have been promoted, and whose commits may still have waited for a standby.
    private var unconfirmed: Set<String> = []

    /// The interruptions since Pacemaker was last idle. One that keeps retrying never is.
    private var unsettled: [Interruption]?
    /// The resources that a monitor has found failed since then, or whose node was lost.
    private var failed: Set<String>?
    /// When the driver last asked for a move. It dates a stop within the same second.
    var requestedAt: Double?
    /// Since when no survey has shown whether the resources run.
    private(set) var unobservedSince: Double?
    /// The nodes whose clocks agreed with ours at the latest survey.
    private var synchronised: Set<String>?
    /// By resource, what its new primary has said of its commits before Pacemaker was idle.
    private var earlyCommits: [String: CommitTimes]?
    /// When the latest survey with a history began.
    private var surveyedAt: Double?

    package init() {}

    var allInterruptions: [Interruption] { interruptions + (unsettled ?? []) }

    /// Moves that the administrator makes between two runs do not count as interruptions.
    mutating func forgetPlacement() {
        // The next survey has yet to show what happened while there was none.
        guard unobservedSince == nil else { return }
        let down = Set((interruptions.filter { $0.end == nil } + (unsettled ?? [])).map(\.resource))
        runs = runs.filter { down.contains($0.key) }
        partners = [:]
        unconfirmed = []
    }

    /// `now` is when the survey arrived. `colocated` reads that part of the catalog.
    mutating func observe(_ snapshot: ClusterSnapshot, at now: Double, colocated: () -> [Set<String>]? = { nil }) {
        since = since ?? snapshot.survey.time
        defer { measure(until: now) }
        // Only the DC reads the history.
        guard let peer = snapshot.nodesWithDC().first(where: { $0.report.operations != nil }) else {
            unobservedSince = unobservedSince ?? idleAt ?? snapshot.survey.time
            return
        }
        unobservedSince = nil
        noteClocks(in: snapshot.survey, arrival: now)
        let operations = operations(in: peer.report, of: snapshot.dc?.name)
        promotable.formUnion(peer.report.instances.filter(\.isPromoted).map(\.resource))
        noteStops(among: operations, until: now)
        let unclean = snapshot.uncleanNodes
        let current = runs(of: peer.report.instances.filter { !unclean.contains($0.node) }, operations, snapshot.survey)
        noteFailures(in: snapshot)
        if let surveyedAt, now - surveyedAt > Self.longestAbsence {
            noteAbsence(surveyedAt...now, finding: current.filter { snapshot.plan[$0.key] == nil })
        }
        surveyedAt = snapshot.survey.time
        guard peer.pacemaker.isIdle == true, peer.report.pendingActions.isEmpty else {
            let resources = runs.keys.sorted().filter { snapshot.plan[$0] == nil }
            unsettled = resources.compactMap { unsettledInterruption(of: $0, current[$0] ?? [], at: now) }
            // A service that keeps failing may stop again before Pacemaker is idle, which must not hide this time.
            for item in unsettled ?? [] where item.isObserved == false { stoppedAt[item.resource] = item.start }
            return
        }
        unsettled = nil
        for service in snapshot.plan.replicated {
            notePause(of: service, among: peer.report.instances, at: now)
        }
        let settled = interruptions.filter { $0.end != nil }
        for resource in Set(runs.keys).union(current.keys).sorted() where snapshot.plan[resource] == nil {
            update(resource, to: current[resource] ?? [], at: now)
        }
        interruptions.includeSeparations(after: settled, colocated: colocated)
        for (resource, times) in earlyCommits ?? [:] { note(times, of: resource) }
        earlyCommits = nil
        idleAt = snapshot.survey.time
        stoppedAt = [:]
        failed = nil
    }

    private mutating func noteFailures(in snapshot: ClusterSnapshot) {
        let monitors = snapshot.failedActions.filter { $0.key.contains("_monitor_") }
        let instances = snapshot.progress.baseline.filter { instance in
            monitors.contains { $0.resource == instance.resource }
        }
        let unclean = snapshot.uncleanNodes
        let orphans = runs.filter { _, runs in
            runs.contains { unclean.contains($0.node) || snapshot.survey[$0.node]?.system.bootID != $0.bootID }
        }
        failed = (failed ?? []).union(instances.flatMap { [$0.resource, $0.family] }).union(orphans.keys)
    }

    /// The driver was stopped or suspended, or had no DC to ask. Only an unchanged history vouches for that time.
    private mutating func noteAbsence(_ period: ClosedRange<Double>, finding current: [String: [Run]]) {
        failed = (failed ?? []).union(runs.keys)
        for (resource, earlier) in runs.sorted(by: { $0.key < $1.key }) {
            let kept = (current[resource] ?? []).filter { earlier.contains(where: $0.continues) }
            let wasCleanedUp = earlier.allSatisfy { $0.operation != nil } && kept.allSatisfy { $0.operation == nil }
            let isDown = interruptions.contains { $0.resource == resource && $0.end == nil }
            guard let node = kept.first?.node, wasCleanedUp, !isDown else { continue }
            var item = Interruption(resource: resource, start: period.lowerBound, from: node, to: node)
            item.end = period.upperBound
            item.isObserved = false
            interruptions.append(item)
        }
    }

    /// Corrects the latest interruption of `resource`.
    mutating func note(_ times: CommitTimes, of resource: String) {
        guard unsettled?.contains(where: { $0.resource == resource }) != true else {
            // A later answer may lack the standby that connected first.
            earlyCommits = (earlyCommits ?? [:]).merging([resource: times]) { $0.possibleSince == nil ? $1 : $0 }
            return
        }
        guard let index = interruptions.lastIndex(where: { $0.resource == resource && $0.kind == .down }),
            var end = interruptions[index].end
        else { return }
        var item = interruptions[index]
        let isSwitchover = item.isObserved == true && item.from != item.to
        if isSwitchover, let former = item.from, synchronised?.contains(former) == true,
            let time = times.lastOfPredecessor, time < end
        {
            item.start = max(item.start, time)
        }
        if let time = times.possibleSince, unconfirmed.remove(resource) != nil {
            end = max(end, time + Self.resolution)
        }
        item.end = end
        item.seconds = end - item.start
        interruptions[index] = item
    }

    mutating func beginGap(of node: String, at time: Double) {
        if !gaps.contains(where: { $0.node == node && $0.end == nil }) {
            gaps.append(RedundancyGap(node: node, start: time))
        }
    }

    mutating func endGaps(of node: String? = nil, at time: Double) {
        for index in gaps.indices where gaps[index].end == nil && (node == nil || gaps[index].node == node) {
            gaps[index].end = max(time, gaps[index].start)
        }
        measure(until: time)
    }

    mutating func measure(until now: Double) {
        for (index, item) in interruptions.enumerated() {
            interruptions[index].seconds = max(0, (item.end ?? now) - item.start)
        }
        for (index, item) in (unsettled ?? []).enumerated() {
            unsettled?[index].seconds = max(0, (item.end ?? now) - item.start)
        }
        for (index, gap) in gaps.enumerated() { gaps[index].seconds = max(0, (gap.end ?? now) - gap.start) }
    }

    private mutating func noteClocks(in survey: ClusterSurvey, arrival: Double) {
        let tolerance = Self.resolution / 4
        let clocks = survey.reports.compactMapValues(\.clock)
        synchronised = Set(clocks.filter { $1 >= survey.time - tolerance && $1 <= arrival + tolerance }.keys)
    }

    /// Without the times of the nodes whose clocks differ from ours.
    private func operations(in report: NodeReport, of dc: String?) -> [ResourceOperation] {
        let trusted = synchronised ?? []
        return (report.operations ?? []).map { operation in
            var operation = dc.map(trusted.contains) == true ? operation : operation.asInCIB
            if !trusted.contains(operation.node) { operation.start = nil }
            return operation
        }
    }

    private mutating func noteStops(among operations: [ResourceOperation], until now: Double) {
        for operation in operations where operation.task == (promotable.contains(operation.resource) ? .demote : .stop)
        {
            guard let start = operation.start, let idleAt, start >= idleAt - Self.resolution, start <= now,
                runs[operation.resource]?.contains(where: { $0.node == operation.node }) == true
            else { continue }
            let requested = requestedAt.flatMap { $0 < start + Self.resolution ? $0 : nil } ?? start
            stoppedAt[operation.resource] = min(
                max(operation.logged?.initiated ?? start, idleAt, requested),
                stoppedAt[operation.resource] ?? .infinity
            )
        }
    }

    /// The history does not show when a pause ends, so it lasts until Pacemaker is seen idle, and commits give up.
    private mutating func notePause(of service: ServiceBaseline, among instances: [ResourceInstance], at now: Double) {
        guard let cause = service.commitPause else { return }
        let resource = service.resource
        let copies = instances.filter { $0.resource == resource && $0.isRunning }
        let current = Set(copies.filter { $0.isPromoted == (cause == .whenPrimariesChange) }.map(\.node))
        guard let earlier = partners.updateValue(current, forKey: resource), let idleAt else { return }
        let changed = cause == .whenReplicaStops ? earlier.subtracting(current) : earlier.symmetricDifference(current)
        let formerPrimaries = runs[resource]?.map(\.node) ?? []
        let hasKeptPrimary = copies.contains { $0.isPromoted && formerPrimaries.contains($0.node) }
        let timeout = current.isEmpty && !copies.isEmpty ? service.kind.application.commitTimeout : 0
        guard !changed.isEmpty, hasKeptPrimary || timeout > 0 else { return }
        interruptions.append(Interruption(resource: resource, kind: .pause, start: idleAt, end: now + timeout))
    }

    private func runs(of instances: [ResourceInstance], _ operations: [ResourceOperation], _ survey: ClusterSurvey)
        -> [String: [Run]]
    {
        let starts = Dictionary(grouping: operations.filter { $0.task != .stop && $0.task != .demote }, by: \.resource)
        let serving = instances.filter {
            $0.isRunning && !$0.isFenceDevice && ($0.isPromoted || !promotable.contains($0.resource))
        }
        // A promotable resource goes by its own id, which is the same in all replicas of a bundle.
        return Dictionary(grouping: serving) { $0.isPromoted ? $0.resource : $0.family }.mapValues { instances in
            instances.map { instance in
                let own = starts[instance.resource]?.filter { $0.node == instance.node }
                let latest = own?.max { $0.call ?? 0 < $1.call ?? 0 }
                return Run(node: instance.node, operation: latest, bootID: survey[instance.node]?.system.bootID)
            }
        }
    }

    private func unsettledInterruption(of resource: String, _ current: [Run], at now: Double) -> Interruption? {
        guard let earlier = runs[resource], !current.contains(where: { earlier.contains(where: $0.continues) }),
            !interruptions.contains(where: { $0.resource == resource && $0.end == nil })
        else { return nil }
        return Interruption(
            resource: resource,
            start: stoppedAt[resource] ?? idleAt ?? now,
            end: current.isEmpty ? nil : now,
            from: earlier.first?.node,
            to: current.first?.node,
            isObserved: failed?.contains(resource) != true
        )
    }

    private mutating func update(_ resource: String, to current: [Run], at now: Double) {
        defer { if !current.isEmpty { runs[resource] = current } }
        guard let earlier = runs[resource] else { return }
        let open = interruptions.lastIndex { $0.resource == resource && $0.end == nil }
        if current.contains(where: { earlier.contains(where: $0.continues) && (open == nil || $0.operation != nil) }) {
            // A new DC erases the history for a moment, so that the resource only seemed to be stopped.
            if let open { interruptions.remove(at: open) }
            return
        }
        if open == nil {
            let start = stoppedAt[resource] ?? idleAt ?? now
            interruptions.append(
                Interruption(
                    resource: resource,
                    start: start,
                    from: earlier.first?.node,
                    isObserved: failed?.contains(resource) != true
                )
            )
        }
        guard !current.isEmpty else { return }
        let index = open ?? interruptions.count - 1
        let ends = current.map { run in
            guard let operation = run.operation, let start = operation.start else { return now }
            let end = operation.logged?.confirmed ?? start + Self.resolution + operation.seconds
            return end > interruptions[index].start ? min(end, now) : now
        }
        interruptions[index].end = ends.max()
        interruptions[index].to = current.first?.node
        if promotable.contains(resource) { unconfirmed.insert(resource) }
    }
}
