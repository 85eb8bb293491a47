import CmanConversion
import UpgradeDriver

extension CmanPlanner {
    /// Each node joins the new side in the upgrade, and the old one in a rollback. The cluster would then move such a
    /// service by itself, and leave the driver no time between the stop and the start.
    func refuseFailbacks() throws {
        guard let records = try planner.site.systemRecords() else { return }
        for service in document.services where service.followsJoiningNode && records.mayHaveData(of: service.name) {
            let waiver = Waiver(.recorded, of: "failback-of-\(service.name)")
            guard !request.accepted.covers(waiver) else { continue }
            planner.fail(
                "local files",
                "\(service.name) writes to local files, and its failover domain would move it without them to a node "
                    + "that joins",
                remedy: "give the domain nofailback=\"1\", and either restrict it or list every node; if the service "
                    + "can do without its latest local files, pass \(waiver.option)"
            )
        }
    }
}
