import Reporting

/// Performs a `FileAction`.
///
/// Pacemaker and rgmanager choose the node themselves, so each one that they could choose gets the files. A failed
/// start never makes its node the holder, and so nothing is copied back from there.
struct FileMove {
    private typealias Subject = (service: CmanPlan.Service, files: LocalFileSummary)

    private let method: CmanMethod
    private let records: any SystemRecords
    private let action: FileAction
    private let step: Step

    private var driver: Driver { method.driver }
    private var site: any UpgradeSite { method.site }
    private var state: CmanState {
        var state = method.state
        if isRelocation { state.progress = state.progress.withVisitedNodeOld }
        return state
    }
    private var isRelocation: Bool { action.side == .old && action.giver != nil }
    private var isHandover: Bool { action.side == .new && action.receiver == nil }

    static func perform(_ action: FileAction, of step: Step, by method: CmanMethod, observed: () -> ClusterSnapshot)
        throws
    {
        guard var records = try method.site.systemRecords() else { return }
        records.accepted = method.options.accepted
        let move = FileMove(method: method, records: records, action: action, step: step)
        switch action.kind {
        case .update: try move.updateJoiningNode()
        case .ahead: try move.copyAhead(move.subjects(), observed: observed)
        case .noteOwners: try move.noteOwners(of: move.subjects(), observed: observed)
        case .last: try move.copyLast(move.subjects().filter(\.files.hasData))
        case .settle: try move.settle(observed: observed)
        case .resume: try move.resume(move.subjects())
        case .clearUp: try method.clearUp(with: records)
        }
    }

    // MARK: The actions

    private func updateJoiningNode() throws {
        guard let node = step.node?.name else { return }
        _ = try update(node, for: nil)
        // From now on, a change there may be that of a service which has failed over.
        for service in state.services(of: state.journal.released) where service.nodes.contains(node) {
            rest(service, on: FileHost(node, isNew: true), hasLeftSide: false)
        }
    }

    private func copyAhead(_ subjects: [Subject], observed: () -> ClusterSnapshot) throws {
        try noteOwners(of: subjects, observed: observed)
        for (service, files) in subjects {
            try driver.recordWaivers(of: files.commonTrees.map { $0.finding(waivedBy: method.options.accepted) })
            guard let finding = files.temporaryData(of: service.name) else { continue }
            if holder(of: (service, files)).map({ isPresent($0.host) }) == true { try requireWaiver(of: finding) }
        }
        try offerLastCopies(of: subjects)
        if isHandover { try updateUpgradedNodes(for: subjects) }
        for subject in subjects {
            guard let holder = holder(of: subject), isPresent(holder.host) else { continue }
            guard subject.files.hasData else {
                // In a handover, the record has just brought the settings.
                if !isHandover { try copy(subject, from: holder, to: receivers(of: subject.service), isLast: true) }
                continue
            }
            // If the services go back, another node of the giver's side may get them.
            let peers = action.giver == nil ? hosts(of: subject.service, on: action.side.other) : []
            try copy(subject, from: holder, to: receivers(of: subject.service) + peers, isLast: false)
        }
    }

    private func noteOwners(of subjects: [Subject], observed: () -> ClusterSnapshot) throws {
        let isOnTrial = action.side == .old && state.journal.handover?.started.contains(.validate) == true
        guard !subjects.isEmpty, !isOnTrial || method.isRollingBack else { return }
        let sides = action.giver == nil ? method.sides(of: observed()) : nil
        guard !isOnTrial || sides?.holds(.pacemakerHasFailures) == false else { return }
        for (service, files) in subjects {
            let owner = action.giver ?? (isHandover ? sides?.oldOwner(of: service.name) : sides?.owners[service.name])
            guard let host = owner.map({ FileHost($0, isNew: !isHandover && !isRelocation) }), isPresent(host) else {
                continue
            }
            // The gate may have taken a later record than the one that the new systems have got.
            let former = action.kind == .ahead ? nil : (site.load() as FileHolders).byService[service.name]
            let start = isHandover ? former?.recordStart ?? files.lastOwner?.recordStart : nil
            try store(
                FileHolder(host, seenAt: max(site.now, files.lastOwner?.seenAt ?? 0), recordStart: start),
                service
            )
        }
    }

    private func copyLast(_ subjects: [Subject]) throws {
        var isStopVerified = action.giver != nil
        for subject in subjects {
            guard var holder = holder(of: subject) else { continue }
            if let giver = action.giver { holder.host = FileHost(giver, isNew: !isRelocation) }
            let receivers = receivers(of: subject.service).filter { $0 != holder.host }
            let mustWait = action.side == .old && receivers.isEmpty && holder.host.isNew && isPresent(holder.host)
            guard mustWait || !receivers.isEmpty else { continue }
            if !isStopVerified, let index = step.stage {
                let isReleased = state.journal.released.contains(index)
                let checks: [Check] = [isReleased ? .stoppedByPacemaker : .stoppedByRgmanager]
                try driver.waitForGate(GateDefinition(.release, checks, subject: .stage(index)), of: step)
                isStopVerified = true
            }
            holder.isSaved = false
            try driver.recordWaivers(
                of: subject.files.commonTrees.map { $0.finding(waivedBy: method.options.accepted) }
            )
            if mustWait {
                holder.isSaved = try attempt(subject, from: holder, on: holder.host.node, isRequired: true) {
                    try records.saveFiles(of: subject.service.name, from: holder.host)
                }
            } else if isPresent(holder.host) {
                holder.receivers = try copy(subject, from: holder, to: receivers, isLast: true)
            } else if !receivers.allSatisfy(holder.receivers.contains) {
                // Otherwise it was lost only after its last copy.
                if let offer = lastCopy(of: subject, holder) { try requireWaiver(of: offer) }
                if let former = formerHolder(of: subject, insteadOf: holder) {
                    holder.receivers = try [former.host] + copy(subject, from: former, to: receivers, isLast: true)
                } else if isHandover, !holder.host.isNew {
                    holder.receivers = try copyRecord(of: subject, insteadOf: holder, to: receivers)
                }
            }
            try store(holder, subject.service)
        }
    }

    private func resume(_ subjects: [Subject]) throws {
        guard let host = step.node.map({ FileHost($0.name, isNew: false) }) else { return }
        for subject in subjects {
            guard let holder = holder(of: subject), holder.isSaved else { continue }
            try copy(subject, from: holder, to: [host], isLast: true)
            try store(FileHolder(host, seenAt: max(site.now, holder.seenAt)), subject.service)
        }
    }

    /// Clients are being served again, so no failure of a copy may send the services back.
    private func settle(observed: () -> ClusterSnapshot) throws {
        let subjects: [Subject]
        do { subjects = try self.subjects() } catch let failure as DriverOutcome {
            return failure.seen.forEach { report($0.text, on: nil) }
        }
        guard !subjects.isEmpty else { return }
        var snapshot = action.receiver == nil ? observed() : nil
        // A rollback that is cancelled has no trial.
        if step.id == .cancelRollback, let index = step.stage {
            guard subjects.contains(where: { $0.files.hasData && receivers(of: $0.service).count > 1 }) else { return }
            snapshot = try driver.waitForGate(GateDefinition(.trial, [.monitored], subject: .stage(index)), of: step)
        }
        let owners = snapshot.map { method.sides(of: $0).owners } ?? [:]
        for subject in subjects { try settle(subject, on: action.receiver ?? owners[subject.service.name]) }
    }

    private func settle(_ subject: Subject, on node: String?) throws {
        let service = subject.service
        let holder = holder(of: subject)
        let candidates = receivers(of: service)
        let equals = holder.map { [$0.host] + $0.receivers } ?? []
        // A service that stays stopped has its files on any node that has got them.
        let owner = candidates.first { $0.node == node } ?? equals.first(where: candidates.contains)
        if let holder, holder.host.isNew != (action.side == .new) {
            var holders: FileHolders = site.load()
            holders.former[service.name] = holder
            try site.store(holders)
        }
        if step.id == .monitorService, !subject.files.hasData, let holder, isPresent(holder.host) {
            try copy(subject, from: holder, to: candidates, isLast: true)
        }
        // Until an old system has got them, the new one may still be needed.
        guard holder?.isSaved != true || action.side == .new else { return }
        let hasArrived = owner.map(equals.contains) == true
        if isRelocation, !hasArrived, let node, let holder {
            report("runs \(service.name) without its latest local files, which are on \(holder.host.node)", on: node)
        }
        let all = hosts(of: service, on: .old) + (isRelocation ? [] : hosts(of: service, on: .new))
        for host in all where host != owner {
            // Unless the owner has them, the jobs of a queue must stay where they are.
            let isNeeded = subject.files.hasData ? hasArrived || host.isNew && host != holder?.host : host.isNew
            if isNeeded { rest(service, on: host, hasLeftSide: host.isNew && action.side == .old) }
        }
        if let owner { try store(FileHolder(owner, seenAt: max(site.now, holder?.seenAt ?? 0)), service) }
    }

    // MARK: Copies

    /// Returns the receivers that have got the files.
    @discardableResult
    private func copy(_ subject: Subject, from holder: FileHolder, to receivers: [FileHost], isLast: Bool) throws
        -> [FileHost]
    {
        var holder = holder
        // While its node is there, that has the later files.
        if action.kind != .resume { holder.isSaved = false }
        return try receivers.filter { receiver in
            guard receiver != holder.host else { return false }
            // A service that stays on its side has nowhere to go back to.
            let isLeaving = receiver.isNew != holder.host.isNew || action.giver != nil
            return try attempt(
                subject,
                from: holder,
                on: receiver.node,
                isRequired: isLeaving && action.kind != .settle
            ) {
                let update = try records.copyFiles(of: subject.service.name, from: holder, to: receiver, isLast: isLast)
                report(update, from: holder.host.node, on: receiver.node)
            }
        }
    }

    /// Returns the receivers that have got the files.
    private func copyRecord(of subject: Subject, insteadOf holder: FileHolder, to receivers: [FileHost]) throws
        -> [FileHost]
    {
        guard let giver = subject.files.lastOwner?.host else { return receivers }
        return try receivers.filter { receiver in
            try attempt(subject, from: holder, on: receiver.node, isRequired: true) {
                let update = try records.copyRecordedFiles(of: subject.service.name, from: giver, to: receiver)
                report(update, from: "the record", on: receiver.node)
            }
        }
    }

    /// Returns whether `copy` has succeeded.
    private func attempt(
        _ subject: Subject,
        from holder: FileHolder,
        on node: String,
        isRequired: Bool,
        _ copy: () throws -> Void
    ) throws -> Bool {
        do { try copy() } catch {
            let name = subject.service.name
            let text = "the local files of \(name) cannot be copied from \(holder.host.node) (\(error.cause))"
            guard isRequired else {
                report(text, on: node)
                return false
            }
            // The administrator may have promised at `plan` to copy that node's files.
            let general = Waiver(.recorded, of: holder.host.node)
            let waiver = method.options.accepted.covers(general) ? general : Waiver(.recorded, of: "copy-of-\(name)")
            let finding = DriverFinding(.stepFailed, node: node, text.visible)
            if let tree = (error as? DisputedFiles)?.tree, !method.options.accepted.covers(waiver) {
                let age = isPresent(holder.host) ? "" : ", and the versions here can be much older than the last copy"
                let remedy = tree.remedy(after: method.options.accepted)
                let choice = finding.offering(.leaving(tree.path, by: name), "\(age): \(remedy)")
                throw driver.failure(at: nil, step.node, [choice])
            }
            try requireWaiver(of: finding.offering(waiver, ": fix that, or copy them yourself and pass"))
            return false
        }
        return true
    }

    /// The system that has handed the service over to the side of `holder`, which is lost. Nil if it is gone too, or
    /// if the record of an old `holder` has later files.
    private func formerHolder(of subject: Subject, insteadOf holder: FileHolder) -> FileHolder? {
        guard holder.host.isNew ? action.side == .old : isHandover,
            let former = (site.load() as FileHolders).former[subject.service.name],
            former.host.isNew != holder.host.isNew, isPresent(former.host)
        else { return nil }
        return holder.host.isNew || former.seenAt > subject.files.recordedAt ?? 0 ? former : nil
    }

    /// The other services that are down are asked about too, so that one answer brings them all back.
    private func offerLastCopies(of subjects: [Subject]) throws {
        func offers(_ subjects: [Subject]) -> [DriverFinding] {
            subjects.filter(\.files.hasData).compactMap { subject in
                holder(of: subject).flatMap { isPresent($0.host) ? nil : lastCopy(of: subject, $0) }
            }
        }
        let own = offers(subjects)
        guard !own.allSatisfy(method.options.accepted.covers) else { return try driver.recordWaivers(of: own) }
        let others = (isHandover ? state.oldServices.filter(state.isOrphaned) : []).compactMap { service in
            ((try? records.localFiles(of: service.name)) ?? nil).map { (service, $0) }
        }
        let open = (own + offers(others)).distinct.filter { !method.options.accepted.covers($0) }
        throw driver.failure(at: nil, step.node, open)
    }

    /// For a holder that is fenced, or has been reinstalled.
    private func lastCopy(of subject: Subject, _ holder: FileHolder) -> DriverFinding? {
        let (name, node) = (subject.service.name, holder.host.node)
        let isFenced = state.journal.fencedNodes.contains(node)
        let isFinal = !isFenced && !holder.host.isNew && subject.files.isRecordFinal
        guard !isFinal, !receivers(of: subject.service).isEmpty else { return nil }
        let isInRecord = isHandover && !holder.host.isNew
        let time = formerHolder(of: subject, insteadOf: holder)?.seenAt ?? (isInRecord ? subject.files.recordedAt : nil)
        let copy =
            time.map { "their last copy is from \(site.clock($0)), \(Self.age(site.now - $0)) ago" }
            ?? "the other nodes have only their own files, of an unknown age"
        let text = "\(isFenced ? "is fenced, and has" : "had") the latest local files of \(name), and \(copy)"
        let lead = ": to start the service without the later changes, pass"
        return DriverFinding(.nodeLost, node: node, text).offering(.recorded, of: "last-copy-of-\(name)", lead)
    }

    private static func age(_ seconds: Double) -> String {
        let minutes = Int(max(seconds, 0) / 60)
        if minutes < 2 { return Phrase.count(Int(max(seconds, 0)), "second") }
        return minutes < 120 ? Phrase.count(minutes, "minute") : Phrase.count(minutes / 60, "hour")
    }

    /// Settings must be in place before the stop, so that the test start can judge them.
    private func updateUpgradedNodes(for subjects: [Subject]) throws {
        // After a rollback, an upgraded node may have later files than any record.
        let later = subjects.filter { subject in
            holder(of: subject).map { $0.host.isNew || formerHolder(of: subject, insteadOf: $0) != nil } == true
        }
        let names = action.services.map(\.name).filter { name in !later.contains { $0.service.name == name } }
        guard try state.newNodes.count(where: { try update($0.name, for: names) }) > 0 else { return }
        // The gate has judged the former files.
        driver.lastOpening = nil
        for gate in step.gates { try driver.waitForGate(gate, of: step) }
    }

    /// Returns whether a file has changed.
    private func update(_ node: String, for services: [String]?) throws -> Bool {
        do {
            let update = try records.updateFiles(on: node, for: services)
            report(update, from: "the record", on: node)
            if !update.written.isEmpty { driver.testStarts.forget(node) }
            return !update.written.isEmpty
        } catch {
            let finding = DriverFinding(.stepFailed, node: node, "its local files cannot be updated (\(error.cause))")
            try requireWaiver(of: finding.offering(.prepared, of: node, ": fix that, or pass"))
            return false
        }
    }

    private func rest(_ service: CmanPlan.Service, on host: FileHost, hasLeftSide: Bool) {
        do {
            let update = try records.restFiles(of: service.name, on: host, hasLeftSide: hasLeftSide)
            guard !update.written.isEmpty else { return }
            let place = Phrase.list(update.keeping)
            report("moved \(Phrase.shortList(update.written)) to \(place), so that no job runs twice", on: host.node)
        } catch {
            let remedy = "if it has a queue in /var/spool, empty that here, or a failover runs its jobs again"
            report("the local files of \(service.name) cannot be examined (\(error.cause)): \(remedy)", on: host.node)
        }
    }

    // MARK: Helpers

    private func subjects() throws -> [Subject] {
        do {
            return try action.services.compactMap { service in
                try records.localFiles(of: service.name).map { (service, $0) }
            }
        } catch {
            let finding = DriverFinding(.stepFailed, "the records cannot be read (\(error.cause))".visible)
            try requireWaiver(of: finding.offering(.recorded, of: "unreadable", ": fix that, or pass"))
            return []
        }
    }

    /// rgmanager may have moved the service since the driver last did, and then only the records know.
    private func holder(of subject: Subject) -> FileHolder? {
        let recorded = subject.files.lastOwner
        guard let noted = (site.load() as FileHolders).byService[subject.service.name] else { return recorded }
        guard let recorded, recorded.host != noted.host, recorded.seenAt > noted.seenAt else { return noted }
        return recorded
    }

    private func store(_ holder: FileHolder, _ service: CmanPlan.Service) throws {
        var holders: FileHolders = site.load()
        holders.byService[service.name] = holder
        try site.store(holders)
    }

    private func isPresent(_ host: FileHost) -> Bool {
        (host.isNew ? state.newNodes : state.oldNodes).contains { $0.name == host.node }
    }

    private func hosts(of service: CmanPlan.Service, on side: ClusterSide) -> [FileHost] {
        (side == .new ? state.newNodes : state.oldNodes).map(\.name).filter(service.nodes.contains).map {
            FileHost($0, isNew: side == .new)
        }
    }

    private func receivers(of service: CmanPlan.Service) -> [FileHost] {
        action.receiver.map { [FileHost($0, isNew: true)] } ?? hosts(of: service, on: action.side)
    }

    private func requireWaiver(of finding: DriverFinding) throws {
        guard method.options.accepted.covers(finding) else { throw driver.failure(at: nil, step.node, [finding]) }
        try driver.recordWaivers(of: [finding])
    }

    private func report(_ update: FileUpdate, from source: String, on node: String) {
        if !update.written.isEmpty {
            let former = update.keeping.isEmpty ? "" : "; the former files are in \(Phrase.list(update.keeping))"
            let text = "updated \(Phrase.shortList(update.written)) from \(source)\(former)"
            site.report(.detail(text.visible, on: node, at: site.now))
        }
        if let left = update.leftBehind, !left.isEmpty {
            report("has not got \(Phrase.shortList(left)) from \(source), as you have accepted", on: node)
        }
        guard !update.kept.isEmpty else { return }
        let reason = "because a package, another service or a process here has them too"
        report("has not got these files from \(source), \(reason): \(Phrase.list(update.kept))", on: node)
    }

    private func report(_ text: String, on node: String?) {
        site.report(DriverEvent(event: .notice, time: site.now, node: node, text: text.visible))
    }
}

extension DriverOutcome {
    /// Whether the local files have not reached the other side.
    var hasFailedCopy: Bool { seen.contains { $0.check == .recorded && $0.isOf(.stepFailed) } }
}
