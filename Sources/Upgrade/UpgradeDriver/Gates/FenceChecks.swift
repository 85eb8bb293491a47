import Reporting
import UpgradeModel

/// The nodes that have reached the fence devices. A device can take seconds for each plug, so one answer serves the
/// following gates too.
struct FencingProofs {
    fileprivate struct Proof {
        var time: Double
        var bootID: String?
        var targets: Set<String>
    }

    /// In seconds.
    fileprivate static let lifetime = 600.0

    fileprivate var byNode: [String: Proof] = [:]
    /// What could not be checked, or has failed without harm.
    fileprivate var remarks: Set<String> = []

    mutating func forget(_ node: String) { byNode[node] = nil }

    var notes: [String] { remarks.sorted() }
}

/// Whether the nodes can use the fence devices. Nothing is switched.
extension GateEvaluation {
    /// For how many seconds a device may fail. Many refuse a login while Pacemaker monitors them.
    private static let fenceTimeout = 15.0

    /// Asks the node that returns, the nodes that stay when one leaves, or at the end all of them.
    func fenceFaults() -> [DriverFinding] {
        let absent = snapshot.progress.withdrawn.union(snapshot.lockedOut.map(\.name))
        let fencers = snapshot.plan.pacemakerNodes.filter { node in
            guard let subject = gate.node, gate.name != .leave else {
                return node != gate.node && !absent.contains(node.name)
            }
            return node == subject
        }
        // A guest node is fenced by the stop of its resource.
        let targets = snapshot.plan.pacemakerNodes + snapshot.plan.nodes.filter { $0.kind == .remote }
        // A member that ssh does not reach must still be fenced if it fails.
        let running = targets.filter {
            snapshot.survey.hasAnswer(from: $0.name) || [.online, .standby].contains(snapshot.state(of: $0))
        }
        let faults = fenceFaults(
            on: fencers.map(\.name),
            against: running.map(\.name)
        )
        return faults.map { $0.isMissingAnswer ? $0 : snapshot.blamingUpdate($0) }
    }

    /// The nodes take turns, because many devices accept only one login at a time. `cib` is for a node that joins.
    func fenceFaults(on nodes: [String], against running: [String], cib: String? = nil) -> [DriverFinding] {
        nodes.flatMap { node -> [DriverFinding] in
            let bootID = snapshot.survey[node]?.system.bootID
            if let proof = fencingProofs.byNode[node], proof.bootID == bootID, proof.targets.isSuperset(of: running),
                site.now - proof.time < FencingProofs.lifetime
            {
                return []
            }
            let answers = site.ask(.probeFencing(running: running, cib: cib), on: [node], for: \.asProbes)
            let faults = answers.findings { results in
                results.sorted { $0.key < $1.key }.flatMap { device, result -> [DriverFinding] in
                    if let remark = result.reason { fencingProofs.remarks.insert(remark) }
                    return (result.mismatches?.map(\.text) ?? ["not checked: \(device)"]).map {
                        DriverFinding(.resource, "\($0): correct that").lasting(Self.fenceTimeout).offering(
                            .fencing,
                            of: "\(device)@\(node)",
                            ", or pass"
                        )
                    }
                }
            }
            if faults.isEmpty {
                fencingProofs.byNode[node] = .init(time: site.now, bootID: bootID, targets: Set(running))
            }
            return faults
        }
    }
}
