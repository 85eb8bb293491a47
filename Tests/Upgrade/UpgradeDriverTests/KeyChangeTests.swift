import ModelClusters
import TestSupport
import Testing
import UpgradeModel

@testable import UpgradeDriver

/// The key changes only in maintenance mode, and the administrator's own mode returns once the ring is whole.
@Suite struct KeyChangeTests {
    private func administrator(mode: String? = nil) -> Administrator {
        var admin = Administrator(.reload, size: 2)
        let key = UpgradePlan.File(name: "authkey", path: "/etc/corosync/authkey", digest: "key", isSecret: true)
        for index in admin.plan.stages.indices.dropFirst() { admin.plan.stages[index].files.append(key) }
        admin.cluster.settings[.maintenanceMode] = mode
        return admin
    }

    @Test(arguments: [nil, "false", "true"], [false, true])
    func theKeyChangesOnlyInMaintenanceModeWhereverTheDriverDies(mode: String?, rollsBack: Bool) throws {
        for moment in (1...40).sampled {
            let admin = administrator(mode: mode)
            let cluster = admin.cluster
            var count = 0
            cluster.interruption = { [unowned cluster] in
                let progress = UpgradeProgress(cluster.journal)
                if !progress.isStageSettled, progress.writtenStage + progress.verifiedStage <= 1,
                    [.write, .reload].contains(cluster.journal.last?.step),
                    cluster.currentStep?.step != .maintenance
                {
                    #expect(cluster.settings[.maintenanceMode] == "true", "moment \(moment)")
                }
                count += 1
                if count == moment { throw Administrator.Killed() }
            }
            _ = try? admin.apply()
            if !UpgradeProgress(cluster.journal).hasEnded {
                let outcome = try rollsBack ? admin.driver().rollBack(nil) : admin.apply()
                #expect(outcome.exitStatus == 0, "moment \(moment): \(outcome.text)")
            }
            #expect(cluster.settings[.maintenanceMode] == mode, "moment \(moment)")
        }
    }

    @Test func aSplitRingKeepsTheModeAndSaysSo() throws {
        let admin = administrator()
        admin.editReports { [unowned cluster = admin.cluster] report in
            if UpgradeProgress(cluster.journal).hasDone(.reload) { report.links = [:] }
        }
        #expect(try admin.apply().text.contains("stays in maintenance mode"))
        #expect(admin.cluster.settings[.maintenanceMode] == "true")
        #expect(try admin.statusText().contains("stays in maintenance mode"))
        admin.editReports { _ in }
        #expect(try admin.apply().exitStatus == 0)
        #expect(admin.cluster.settings[.maintenanceMode] == nil)
    }

    @Test func noKeyIsWrittenWhileTheModeHasNoEffect() throws {
        let admin = administrator()
        admin.editReports { report in
            guard var pacemaker = report.observed.pacemaker.value else { return }
            pacemaker.isInMaintenance = false
            report.observed.pacemaker = .running(pacemaker)
        }
        for _ in 1...2 { #expect(try admin.apply().text.contains("has no effect")) }
        #expect(!UpgradeProgress(admin.cluster.journal).hasStarted(.write))
        #expect(try admin.driver().rollBack(nil).outcome == .rolledBack)
        #expect(admin.cluster.settings[.maintenanceMode] == nil)
    }

    @Test func newAddressesNeedNoMaintenanceMode() throws {
        let admin = Administrator(.reload, size: 2)
        #expect(try admin.apply().exitStatus == 0)
        #expect(!UpgradeProgress(admin.cluster.journal).hasStarted(.maintenance))
    }
}
