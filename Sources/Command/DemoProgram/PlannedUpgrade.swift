import UpgradeDriver

/// The driver of `ringbridge upgrade`. Real nodes would need ssh, systemd and root, so here it runs against a model.
extension Demonstration {
    func upgradeByPlan() throws {
        printLine(
            """
            \nThe planner and the gates of `ringbridge upgrade`, \
            on a model of three nodes with Pacemaker and a database.
            """
        )
        let cluster = ModelCluster(size: 3)
        let plan = cluster.plan(.relay)
        begin("ringbridge upgrade plan")
        printLine(indented(plan.text(in: cluster.survey(plan))))
        cluster.listener = { [self] event in
            if event.state == .started, !event.text.isEmpty { printLine("   | \(event.line)") }
        }
        func run(_ command: String, expecting expected: DriverOutcome.Kind, _ body: (Driver) throws -> DriverOutcome)
            throws
        {
            begin("ringbridge upgrade \(command)")
            var options = Driver.Options()
            options.passesPointOfNoReturn = command.hasSuffix("--past-point-of-no-return")
            var outcome = try body(
                Driver(plan, progress: UpgradeProgress(cluster.journal), site: cluster, options: options)
            )
            // The model's times are meaningless.
            outcome.report = []
            outcome.interruptions = []
            outcome.withoutRedundancy = []
            outcome.notes = []
            printLine(indented(outcome.text))
            try check(
                outcome.outcome == expected && cluster.serviceNode != nil
                    ? cluster.harm.first : "the driver ended as \(outcome.outcome)"
            )
        }
        try run("apply", expecting: .held) { try $0.apply() }
        try run("apply", expecting: .held) { try $0.apply() }
        try run("apply --past-point-of-no-return", expecting: .upgraded) { try $0.apply() }
        try run("finish", expecting: .finished) { try $0.finish(restarts: false) }
    }
}
