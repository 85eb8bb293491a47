import Reporting

/// The test status of the software that runs alongside corosync, as in docs/evidence.md. The findings are
/// notes, unless the quorum settings do not suit the software.
extension PacemakerUpgrade {
    var sbd: [Finding] {
        let device = cib.resources.first { $0.agent == "stonith:fence_sbd" || $0.agent == "stonith:external/sbd" }
        guard device != nil || cib.properties[.haveWatchdog].boolean == true else { return [] }
        // sbd distrusts quorum when one of two nodes is left, and then needs a disk to keep running
        // (sbd_cpg_membership_health_update).
        guard device != nil || !isTwoNode else {
            let summary = "with two_node, SBD without a disk resets the remaining node when the other one leaves"
            return [
                .fail(
                    cib.place,
                    summary,
                    remedy: "add an SBD disk with its fence device, or replace two_node with a quorum device"
                )
            ]
        }
        return (device == nil ? withoutQuorum("the watchdog does not reset a node that is cut off", needs: "stop") : [])
            + [
                .note(
                    device?.place ?? cib.place,
                    device == nil
                        ? """
                        the cluster uses SBD with a watchdog only, which was tested with relay failures, \
                        but not through a whole upgrade
                        """
                        : """
                        the cluster uses SBD with a disk, which was tested through a whole upgrade of virtual \
                        machines
                        """,
                    remedy:
                        """
                        copy its configuration to each upgraded node, \
                        and enable sbd.service there (\(Documentation.path("docs/upgrade/shared-storage.md#sbd")))
                        """
                )
            ]
    }

    var dlm: [Finding] {
        guard let place = cib.whereDLMIs else { return [] }
        return withoutQuorum("Pacemaker keeps managing resources whose locks are frozen", needs: "freeze") + [
            .note(
                place,
                """
                the cluster uses the DLM, which was tested through a whole upgrade with GFS2, lvmlockd and SBD, \
                but not with power fencing
                """,
                remedy:
                    """
                    copy /etc/dlm/dlm.conf to each upgraded node, and install the drop-ins \
                    (\(Documentation.path("docs/upgrade/shared-storage.md#dlm-gfs2-and-lvmlockd")))
                    """
            )
        ]
    }

    private func withoutQuorum(_ consequence: String, needs policy: String) -> [Finding] {
        guard cib.noQuorumPolicy == "ignore", !isTwoNode else { return [] }
        let remedy = "run `crm_attribute --name no-quorum-policy --update \(policy)`"
        return [.warn(cib.place, "no-quorum-policy is ignore, so without quorum \(consequence)", remedy: remedy)]
    }

    var untested: [Finding] {
        let features: [(name: String, isUsedBy: (Resource) -> Bool)] = [
            ("bundles", { $0.kind == .bundle }),
            ("booth", { $0.agent == "ocf:pacemaker:booth-site" }),
            ("OCFS2", { $0.fileSystem == "ocfs2" || $0.type == "o2cb" }),
            ("clvmd", { $0.agent == "ocf:heartbeat:clvm" || $0.agent == "ocf:lvm2:clvmd" }),
        ]
        var found: [(name: String, users: [String], place: ConfigurationPlace)] = features.compactMap { feature in
            let users = cib.resources.filter(feature.isUsedBy)
            return users.first.map { (feature.name, users.map(\.id), $0.place) }
        }
        let tickets = cib.tickets.sorted { $0.key < $1.key }
        if let first = tickets.first { found.append(("tickets", tickets.map(\.key), first.value)) }
        return found.map {
            .note(
                $0.place,
                "an upgrade with \($0.name) has not been tested: \(Phrase.shortList($0.users))",
                remedy: "try it on a copy of the cluster, or schedule downtime"
            )
        }
    }
}
