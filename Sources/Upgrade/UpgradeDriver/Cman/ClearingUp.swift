import Reporting

extension CmanState {
    /// For the end of an upgrade, when no service can return to an old system any more.
    var clearingUp: [Action] { movesFiles ? [.files(FileAction(kind: .clearUp))] : [] }
}

extension CmanMethod {
    /// Takes from the new systems the access and the secrets that only the move needed.
    func clearUp(with records: any SystemRecords) throws {
        func report(_ text: String, on node: String?) {
            site.report(DriverEvent(event: .notice, time: site.now, node: node, text: text.visible))
        }
        /// The waiver skips the work, which may be what takes too long.
        func attempt(_ waiver: Waiver, failing fact: String, on node: String?, _ work: () throws -> Void) throws {
            func finding(_ text: String) -> DriverFinding {
                DriverFinding(.stepFailed, node: node, text.visible).offering(waiver, ", or pass")
            }
            guard !options.accepted.all.contains(waiver) else { return try driver.recordWaivers(of: [finding(fact)]) }
            do { try work() } catch {
                let failure = finding("\(fact) (\(error.cause)): fix that")
                guard options.accepted.covers(waiver) else { throw driver.failure(at: nil, nil, [failure]) }
                try driver.recordWaivers(of: [failure])
            }
        }
        let nodes = state.newNodes.map(\.name).filter { !state.journal.fencedNodes.contains($0) }
        let groups = Waiver(.prepared, of: "groups-of-shared-files")
        try attempt(groups, failing: "other groups may have access to the services' shared files", on: nil) {
            for sentence in try records.regroupSharedFiles(on: nodes) { report(sentence, on: nil) }
        }
        for node in nodes {
            let waiver = Waiver(.recorded, of: "leftovers-on-\(node)")
            try attempt(waiver, failing: "still has /var/lib/cluster-preparation, which holds secrets", on: node) {
                guard let path = try records.collectLeftovers(of: node) else { return }
                let text = "the files that the move has set aside are now in \(path)"
                site.report(.detail(text.visible, on: node, at: site.now))
            }
        }
    }
}
