import DemoCluster
import ModelClusters
import UpgradeDriver

/// The driver upgrades a Pacemaker cluster. Real nodes would need ssh, systemd and root, so it runs against a model.
extension Demonstration {
    func upgradeByPlan() throws {
        console.introduce(
            "The driver upgrades a Pacemaker cluster",
            "The driver is real. The cluster is simulated in memory: three nodes with Pacemaker and a database.",
            .detail
        )
        let cluster = ModelCluster(size: 3)
        let plan = cluster.plan(.relay)
        console.begin("ringbridge upgrade plan", .detail)
        console.quote(plan.text(in: cluster.survey(plan)), .detail)
        cluster.listener = { [self] event in
            if event.announcesStep { console.quote(event.line, .detail) }
        }
        func run(_ command: DriverCommand, expecting expected: DriverOutcome.Kind) throws {
            console.begin(command.title, .detail)
            var options = Driver.Options()
            options.passesPointOfNoReturn = command.passesPointOfNoReturn
            let driver = Driver(plan, progress: UpgradeProgress(cluster.journal), site: cluster, options: options)
            let outcome = try command.run(driver)
            console.quote(outcome.textWithoutTimes, .detail)
            try check(outcome.outcome == expected ? nil : "the Pacemaker upgrade ended as \(outcome.outcome)")
            try check(cluster.serviceNode == nil ? "the simulated database is down" : cluster.harm.first)
        }
        try run(.apply, expecting: .held)
        try run(.apply, expecting: .held)
        try run(.applyPastPointOfNoReturn, expecting: .upgraded)
        try run(.finish, expecting: .finished)
    }
}
