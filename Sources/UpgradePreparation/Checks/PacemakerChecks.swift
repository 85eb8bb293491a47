import Configuration
import Reporting

extension UpgradeCheck {
    /// What runs above the ring and has to live in both.
    static let pacemakerChecks = [
        UpgradeCheck(subject: "pacemaker") { plan in
            guard let cib = plan.pacemaker else {
                return [
                    .warn(
                        nil,
                        "no cib.xml can be read here, so that names, versions, stickiness and fencing are not looked at",
                        remedy: "run this as root on a node, or name a copy of \(PacemakerCIB.standardPath) with --cib"
                    )
                ]
            }
            return [versions(cib, installed: plan.installedPacemaker)]
        },
        UpgradeCheck(subject: "names") { plan in
            guard let cib = plan.pacemaker else { return [] }
            let results: [Finding] = plan.new.nodes.compactMap { node in
                guard let known = cib.nodes.first(where: { $0.id == node.id }), let name = node.pacemakerName, name != known.name else {
                    return nil
                }
                return .fail(
                    node.place,
                    "Pacemaker knows node \(node.id) as \(known.name), not as \(name)",
                    remedy: "write name: \(known.name); under another name it is a new node"
                )
            }
            return results.isEmpty ? [.ok("as Pacemaker has them")] : results
        },
        UpgradeCheck(subject: "stickiness") { plan in
            guard let cib = plan.pacemaker else { return [] }
            guard let stickiness = cib.stickiness, stickiness != "0" else {
                return [
                    .warn(
                        cib.place,
                        "resources have no stickiness: some may leave healthy nodes while others are upgraded",
                        remedy: "run `crm_attribute -t rsc_defaults -n resource-stickiness -v 1`"
                    )
                ]
            }
            return [.ok("\(stickiness): resources stay where they are")]
        },
        UpgradeCheck(subject: "fencing") { plan in
            // Two nodes need it more: see there.
            guard let cib = plan.pacemaker, plan.old.nodes.count != 2 else { return [] }
            guard !cib.fences else { return [.ok("\(cib.workingFencingDevices.count) devices")] }
            return [.fail(cib.place, cib.whyItFencesNobody, remedy: "set it up, and test it on every node first")]
        },
    ]

    /// Whether the Pacemaker of the upgraded nodes can be in the cluster, as far as that can be told from here.
    private static func versions(_ cib: PacemakerCIB, installed: String?) -> Finding {
        let features = cib.featureSet.map { "feature set \($0)" } ?? "no feature set"
        guard let running = cib.version.flatMap({ PacemakerVersion($0) }) else {
            return .warn(
                cib.place,
                "the cluster's version is not there (\(features))",
                remedy: "see with `crm_mon -1` that it is 2.0.0 or later for Pacemaker 3, and 1.1.11 or later for Pacemaker 2"
            )
        }
        if let other = installed.flatMap({ PacemakerVersion($0) }), other != running {
            guard running.sharesCluster(with: other) else {
                return .fail(
                    cib.place,
                    "the cluster has Pacemaker \(running), this host \(other): they cannot be in one cluster",
                    remedy: "upgrade in two steps, over a version 2 of Pacemaker"
                )
            }
            return .ok("\(running) in the cluster and \(other) on this host can be in one cluster (\(features))")
        }
        let newest = (2...3).last { major in PacemakerVersion.oldest(beside: major).map { running >= $0 } ?? false }
        guard let newest else {
            return .fail(
                cib.place,
                "Pacemaker \(running) shares a cluster with none of version 2 or 3",
                remedy: "upgrade it to 1.1.11 or later first, on all nodes"
            )
        }
        let finding = "\(running) in the cluster (\(features)) goes together with versions up to \(newest).y.z"
        return newest == 3
            ? .ok(finding)
            : .warn(cib.place, finding, remedy: "see that upgraded nodes get no later one; version 3 needs a second upgrade")
    }
}

extension PacemakerCIB {
    /// The devices that are not stopped.
    var workingFencingDevices: [FencingDevice] { fencingDevices.filter { !$0.isStopped } }

    /// Whether a node that is lost gets fenced. A watchdog does it without any device.
    var fences: Bool { isFencingEnabled && (!workingFencingDevices.isEmpty || hasWatchdog) }

    /// What is missing for it.
    var whyItFencesNobody: String { isFencingEnabled ? "there is no fencing device" : "fencing is off (stonith-enabled: false)" }

    private var hasWatchdog: Bool { properties["stonith-watchdog-timeout"].map { !$0.hasPrefix("0") } ?? false }
}
