import Reporting

/// Finds the features that the target version of Pacemaker no longer accepts (the changes of 3.0.0 in Pacemaker's
/// ChangeLog).
extension PacemakerUpgrade {
    var versions: [Finding] {
        let features = cib.featureSet.map { "feature set \($0)" } ?? "no feature set"
        guard let running = cib.runningVersion else {
            return [
                .warn(
                    cib.place,
                    "the CIB has no usable dc-version (\(features)), so the versions were not compared",
                    remedy: "pass the output of `cibadmin --query` from the running cluster"
                ).omitting(.unchecked("Pacemaker's version"))
            ]
        }
        guard let new = target.version else { return [versions(from: running, features)] }
        let minor = new.isSeries ? target.release?.finding(forCluster: running, series: new) : nil
        if let minor, minor.severity == .critical { return [minor] }
        if !new.mayReach(running) {
            return [
                .fail(
                    cib.place,
                    "the cluster runs Pacemaker \(running), and the target \(new) is older",
                    remedy:
                        "install \(running) or later on upgraded nodes; a node with an older feature set cannot join"
                )
            ]
        }
        if let oldest = new.oldestPeer, running < oldest {
            return [
                .fail(
                    cib.place,
                    "Pacemaker \(new) cannot share a cluster with \(running): it needs \(oldest) or later",
                    remedy: new.major > 2
                        ? "upgrade all nodes to Pacemaker 2 first, and to \(new) in a second upgrade"
                        : "update all nodes to \(oldest) or later first"
                )
            ]
        }
        if let minor, minor.severity == .warning { return [minor] }
        let summary = "\(running) in the cluster (\(features)) and \(new) on upgraded nodes can share a cluster"
        return [.ok(summary)] + (minor.map { [$0] } ?? [])
    }

    private func versions(from running: PacemakerVersion, _ features: String) -> Finding {
        if running.major >= 2 {
            return .ok("\(running) in the cluster (\(features)) can share a cluster with later versions up to 3.y.z")
        }
        guard let oldest = PacemakerVersion(2, 0, 0).oldestPeer, running < oldest else {
            return .warn(
                cib.place,
                "\(running) in the cluster (\(features)) can share a cluster with Pacemaker 2, but not with 3",
                remedy: "pass the version of the upgraded nodes with --pacemaker"
            )
        }
        return .fail(
            cib.place,
            "Pacemaker \(running) cannot share a cluster with Pacemaker 2 or 3",
            remedy: "update all nodes to \(oldest) or later first"
        )
    }

    var schema: [Finding] {
        let name = cib.schema ?? ""
        let number = name.hasPrefix("pacemaker-") ? PacemakerVersion(String(name.dropFirst("pacemaker-".count))) : nil
        let isRemovedIn2 = name == "transitional-0.6" || name == "pacemaker-1.1" || number?.major == 0
        guard isRemovedIn2 || (name != "none" && number.map { "pacemaker-\($0)" } != name) else {
            return [.ok("validate-with is \(name)")]
        }
        let found = cib.schema.map { "validate-with is \($0)" } ?? "validate-with is not set"
        let remedy =
            "while all nodes are old, set the latest schema that they have in /usr/share/pacemaker: "
            + "`cibadmin --modify --xml-text '<cib validate-with=\"pacemaker-X.Y\"/>'`"
        if isRemovedIn2, target.version?.major ?? 2 >= 2 {
            return [.fail(cib.place, "\(found), which Pacemaker 2 and 3 reject", remedy: remedy)]
        }
        return forPacemaker3(cib.place, "\(found), which Pacemaker 3 rejects", remedy: remedy).map { [$0] } ?? [
            .ok(found)
        ]
    }

    /// `isSimulated` means that both schedulers were run, so their result decides about restarts.
    func compatibility(isSimulated: Bool) -> [Finding] {
        var findings: [Finding?] = []
        let dropped = cib.resources.filter {
            if $0.kind == .bundle { return $0.agent == "rkt" }
            return $0.standard == "upstart" || $0.standard == "nagios" || $0.agent == "ocf:pacemaker:o2cb"
        }
        if let first = dropped.first {
            findings.append(
                forPacemaker3(
                    first.place,
                    "Pacemaker 3 no longer supports \(Phrase.shortList(dropped.map(\.id)))",
                    remedy: "replace or delete each of them before the upgrade"
                )?.listing(dropped.map { "\($0.place): \($0.label)" })
            )
        }
        let clones = cib.resources.filter {
            guard $0.kind == .clone, !$0.isStopped, $0.meta[.globallyUnique] == .unset else { return false }
            let nodeMax = $0.meta[.cloneNodeMax]
            return nodeMax == .conditional || (nodeMax.value.flatMap(CIBValue.score) ?? 1) > 1
        }
        for clone in clones {
            let value = clone.meta[.cloneNodeMax].value
            var finding = forPacemaker3(
                clone.place,
                "\(clone.id) has \(value.map { "clone-node-max=\($0)" } ?? "a rule for clone-node-max") and no "
                    + "globally-unique; "
                    + "above 1, Pacemaker 3 makes the clone unique and restarts all its instances",
                remedy:
                    """
                    run `crm_resource --resource \(clone.id) --meta --set-parameter globally-unique --parameter-value \
                    false`
                    """
            )
            if isSimulated || value == nil { finding?.severity = .warning }
            findings.append(finding)
        }
        return findings.compactMap { $0 }
    }

    /// A failure if the upgrade is to Pacemaker 3, a warning if it may be, and otherwise nil.
    private func forPacemaker3(_ place: ConfigurationPlace, _ summary: String, remedy: String) -> Finding? {
        let running = cib.runningVersion?.major
        guard running ?? 2 < 3 else { return nil }
        if let new = target.version { return new.major >= 3 ? .fail(place, summary, remedy: remedy) : nil }
        return .warn(place, summary, remedy: "\(remedy), or pass --pacemaker if upgraded nodes get an earlier version")
    }
}
