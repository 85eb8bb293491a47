import CmanTools

/// Judges each node's view of each writable disk by what the nodes have just read.
struct DiskEvidence {
    let sides: CmanSnapshot
    /// By node. These were read after the token had been written.
    let reports: [String: DeviceReport]
    /// By writer, with the devices and offsets at which it has found its own token.
    let locations: [String: DeviceReport]
    let newcomer: String?

    private var state: CmanState { sides.state }

    func proofs(of handovers: [Int]) -> [DiskProof] {
        var proofs: [[String]: DiskProof] = [:]
        for index in handovers {
            let disks = DiskChecks(state: state, index: index, reports: reports)
            let resources = state.resources(of: [index])
            for (subject, byNode) in disks.writableViews {
                for (node, disk) in byNode {
                    let users = disks.users(of: disk, on: node)
                    guard !users.isEmpty else { continue }
                    let owners = resources.filter { disks.users(of: disk).contains($0.name) }.compactMap {
                        sides.user(of: $0, in: index)
                    }
                    let verdict = verdict(for: subject, on: node, among: disks, byNode, owners: owners)
                    // Services of several handovers can have volumes on one disk.
                    let earlier = proofs[[node, subject]]
                    proofs[[node, subject]] = DiskProof(
                        node: node,
                        subject: subject,
                        path: disk.paths[0],
                        users: Set(users + (earlier?.users ?? []) + stored(subject, node, \.users, or: [])).sorted(),
                        verdict: earlier?.verdict == .proved ? .proved : verdict
                    )
                }
            }
        }
        // A copy on a node that has not answered this time may have been replaced too.
        let names = state.resources(of: handovers).map(\.name)
        for var proof in state.journal.disks.proofs where proofs[[proof.node, proof.subject]] == nil {
            guard proof.keepsServicesAway, proof.users.contains(where: names.contains) else { continue }
            if proof.verdict == .copy { proof.verdict = .formerCopy }
            proofs[[proof.node, proof.subject]] = proof
        }
        return proofs.values.sorted { ($0.node, $0.subject) < ($1.node, $1.subject) }
    }

    private func verdict(
        for subject: String,
        on node: String,
        among disks: DiskChecks,
        _ byNode: [String: DiskChecks.Disk],
        owners: [String]
    ) -> DiskProof.Verdict {
        func hasToken(_ node: String, in report: DeviceReport?) -> Bool {
            byNode[node].flatMap { report?.tokens[$0.paths[0]] }?.isEmpty == false
        }
        func content(_ node: String) -> String? { byNode[node].flatMap { reports[node]?.contents[$0.paths[0]] } }
        if hasToken(node, in: reports[node]) { return .proved }
        // The writer must still find it, or it may have been overwritten before this node looked.
        let isWritten = locations.contains { hasToken($0, in: $1) && hasToken($0, in: reports[$0]) }
        if isWritten, content(node) != nil { return .copy }
        // Whatever disk a service runs on has its latest data.
        if owners.contains(node) { return .proved }
        var former = stored(subject, node, \.verdict, or: .unknown)
        if former == .unknown, node == newcomer { former = .unproved }
        guard let own = content(node) else { return former == .copy ? .formerCopy : former }
        if let mark = state.journal.disks.resting[subject], mark.node == node, mark.content == own { return .proved }
        guard former != .copy, former != .formerCopy else { return .formerCopy }
        // Without a write, a node is as good as one with the same WWID that is known to have the original.
        let witnesses = byNode.keys.filter { other in
            let isUntouched = owners.isEmpty && state.oldNodes.contains { $0.name == other }
            return owners.contains(other) || isUntouched || stored(subject, other, \.suffices, or: false)
        }
        return witnesses.contains { disks.haveSameWWID(byNode, on: $0, and: node) } ? .proved : former
    }

    private func stored<Value>(_ subject: String, _ node: String, _ key: KeyPath<DiskProof, Value>, or other: Value)
        -> Value
    {
        state.journal.disks[subject, on: node]?[keyPath: key] ?? other
    }
}
