import ArgumentParser
import Glibc
import PacemakerPreflight
import RelayProgram
import Reporting
import UpgradeAgent
import UpgradeDriver
import UpgradeWorkstation

/// `ringbridge upgrade`: a whole rolling upgrade, driven over ssh.
struct UpgradeCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "upgrade",
        abstract: "Upgrade or patch a cluster, or move it from cman to Pacemaker, one node at a time over ssh.",
        discussion: """
            Run it on a workstation outside the cluster. Every subcommand can be interrupted and repeated. While \
            the driver has a service down or a primary banned, the first interruption waits until that is over.

            On a Pacemaker cluster, it installs patches, upgrades the operating system or the transport, or changes \
            the ring's key or addresses. See \(Documentation.path("docs/upgrade/rolling-upgrade.md")).

            On a cman cluster (RHEL 4 to 6), it moves the nodes and rgmanager's services to Pacemaker. Each service \
            is restarted at least once, and none fails over between old and new nodes. See \
            \(Documentation.path("docs/upgrade/cman-to-pacemaker.md")).

            Exit status: 0 done or holding as planned, 1 a check, gate or hook failed, 2 the arguments or the plan \
            cannot be used, 3 a node waits for you to upgrade its system, 4 a former primary needs manual recovery.

            Examples:
              ringbridge upgrade plan --ssh root@node1 --patch --output december/
              ringbridge upgrade apply december/
              ringbridge upgrade plan --ssh root@node1 --release rhel-9 --output move/
              ringbridge upgrade apply move/
            """,
        subcommands: [
            UpgradePlanCommand.self, Apply.self, Status.self, Pause.self, Rollback.self, Finish.self, Step.self,
        ]
    )

    struct Apply: ParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Upgrade nodes until the next hold, or resume an interrupted run.",
            discussion: """
                For each node, it moves the resources away, stops the cluster stack, runs the hooks, and brings the \
                node back. It holds before the point of no return and, except in a patch run, after the first node, so \
                that you can test it. In a move from cman, it also hands the services over from rgmanager to \
                Pacemaker. If it loses its terminal, it goes on until the current node is back.

                Examples:
                  ringbridge upgrade apply trixie/ --dry-run
                  ringbridge upgrade apply trixie/
                  ringbridge upgrade apply trixie/ --past-point-of-no-return
                  ringbridge upgrade apply december/ --deadline 04:00
                  ringbridge upgrade apply move/ --test-failover
                """
        )

        @OptionGroup var driver: DriverOptions

        @Option(help: ArgumentHelp("Upgrade at most this many nodes.", valueName: "count"))
        var limit: Int?

        @Option(help: ArgumentHelp("Work on this node only, and refuse if another one is next.", valueName: "name"))
        var node: String?

        @Flag(
            name: [.long, .customLong("no-way-back")],
            help: """
                Also upgrade the last node with cman or the old Pacemaker. This gives up the rollback: only a restore \
                of the whole cluster, with downtime, can undo it.
                """
        )
        var pastPointOfNoReturn = false

        @Option(
            help: ArgumentHelp(
                "Hold if the next node is not expected back by then: \(Deadline.forms).",
                valueName: "time"
            )
        )
        var deadline: String?

        @Option(
            help: ArgumentHelp("The expected time per node, for --deadline. (default: estimated)", valueName: "seconds")
        )
        var nodeTime: UInt32?

        @Option(help: ArgumentHelp("Replace the --release that was given to `plan`.", valueName: "release"))
        var release: String?

        @Option(
            help: ArgumentHelp(
                "Confirm that you have powered this lost node off. For a two-node cluster or a move from cman.",
                discussion: "If the node is still running, its services run twice. "
                    + "You cannot roll back until a lost cman node has returned.",
                valueName: "node"
            )
        )
        var confirmFenced: String?

        @Option(
            help: ArgumentHelp(
                "Power this lost node off through its fence device. For a two-node cluster or a move from cman.",
                discussion: "You cannot roll back until a lost cman node has returned.",
                valueName: "node"
            )
        )
        var fence: String?

        @Flag(help: "Keep the new system on the node that is being rolled back, and go on with the upgrade.")
        var cancelRollback = false

        @Flag(help: "Give up a retreat that cannot succeed. You can then go on with the update, or finish the run.")
        var abandonRetreat = false

        @Flag(
            help: """
                In a move from cman, once all nodes are upgraded: move each service to each of its nodes, check its \
                ports, and move it back. Each move interrupts the service; --dry-run shows the cost.
                """
        )
        var testFailover = false

        @Flag(help: "Print every remaining step with its gates and commands, and change nothing.")
        var dryRun = false

        @Option(
            help: ArgumentHelp(
                "With --dry-run, in a move from cman: test only this service on the upgraded nodes, "
                    + "and print only the findings.",
                valueName: "name"
            )
        )
        var service: String?

        func validate() throws {
            guard limit ?? 1 > 0 else { throw ValidationError("--limit needs a number of 1 or more") }
            guard dryRun || service == nil else { throw ValidationError("--service needs --dry-run") }
            let modes = [dryRun, fence != nil, confirmFenced != nil, cancelRollback, abandonRetreat]
            guard modes.count(where: \.self) <= 1 else {
                throw ValidationError(
                    "use only one of --dry-run, --fence, --confirm-fenced, --cancel-rollback and --abandon-retreat"
                )
            }
            if deadline != nil, deadlineTime == nil { throw ValidationError("--deadline needs \(Deadline.forms)") }
            if let release, let error = ReleaseName.error(in: release) {
                throw ValidationError("--release \(release): \(error)".visible)
            }
        }

        private var deadlineTime: Double? { deadline.flatMap { Deadline.parse($0, now: Double(time(nil))) } }

        func run() throws {
            var options = driver.options
            options.deadline = deadlineTime
            options.nodeTime = nodeTime.map(Double.init)
            options.limit = limit
            options.fencedNode = fence ?? confirmFenced
            options.fences = fence != nil
            options.cancelsRollback = cancelRollback
            options.abandonsRetreat = abandonRetreat
            options.node = node
            options.testsFailover = testFailover
            options.passesPointOfNoReturn = pastPointOfNoReturn
            if dryRun { return try driver.dryRun(options, service: service) }
            try driver.run(options, node: node, release: release) { try $0.apply() }
        }
    }

    struct Rollback: ParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Roll back one node, or the whole cluster.",
            discussion: """
                After the point of no return, it only prints the procedure, which needs downtime. See \
                \(Documentation.path("docs/upgrade/rollback.md")), and for a move from cman \
                \(Documentation.path("docs/upgrade/cman-to-pacemaker.md#roll-back")).

                Examples:
                  ringbridge upgrade rollback trixie/ node3
                  ringbridge upgrade rollback trixie/
                """
        )

        @OptionGroup var driver: DriverOptions

        @Argument(help: "The node. Without one, all nodes are rolled back and the upgrade ends.")
        var node: String?

        func run() throws { try driver.run(driver.options, node: node) { try $0.rollBack(node) } }
    }

    struct Finish: ParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Remove the relays or the bridge, and undo the temporary changes of the upgrade.",
            discussion: """
                Run it after an upgrade with the relay or from cman, when you no longer want a rollback. With the \
                other methods, `apply` has already cleaned up. It ends with a list of the work that remains for you.

                Example:
                  ringbridge upgrade finish trixie/ --restart
                """
        )

        @OptionGroup var driver: DriverOptions

        @Flag(help: "Then restart the cluster stack on each node in turn, to drop the relay's smaller netmtu.")
        var restart = false

        func run() throws { try driver.run(driver.options) { try $0.finish(restarts: restart) } }
    }

    struct Status: ParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Show the progress of the upgrade and the current state of the nodes.",
            discussion: """
                It changes nothing, and also works while `apply` is running.

                Example:
                  ringbridge upgrade status trixie/
                """
        )

        @OptionGroup var argument: PlanArgument

        @OptionGroup var queries: QueryTimeout

        @Flag(help: "Print one JSON object.")
        var json = false

        func run() throws {
            let directory = try PlanDirectory(argument.directory)
            let plan = queries.applied(to: try directory.plan())
            try plan.checkInputs()
            let site = Workstation(for: plan, in: directory, version: Version.text) { event in
                if event.event == .command { StandardError.write("\(event.line)\n") }
            }
            var options = Driver.Options()
            options.directory = argument.directory
            let driver = Driver(plan, progress: try directory.progress(), site: site, options: options)
            let status = try driver.status(isRunning: directory.isBeingDriven, current: directory.currentStep)
            let text = json ? try JSON.line(status) : status.text { DriverDisplay.clock($0, format: "%F %T") }
            print(text, terminator: "")
            throw ExitCode(status.problems.isEmpty ? 0 : 1)
        }
    }

    struct Pause: ParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Pause a running `apply` once the current node is back in the cluster.",
            discussion: """
                Repeat `apply` to resume.

                Example:
                  ringbridge upgrade pause trixie/
                """
        )

        @OptionGroup var argument: PlanArgument

        func run() throws {
            let directory = try PlanDirectory(argument.directory)
            _ = try directory.plan()
            guard directory.isBeingDriven else { return print("No driver is running, so there is nothing to pause.") }
            try directory.requestPause()
            print("The driver will pause once its node is back, unless exactly half of the nodes run a relay then.")
        }
    }

    struct Step: ParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Run the driver's agent on a node.",
            shouldDisplay: false
        )

        @Argument(help: "The path of this program on the node.")
        var program: String

        @Argument(help: "The file to install at that path before the first change.")
        var source: String?

        func run() throws {
            let relay = Agent.RelayCommands(
                reopen: { _ = try Reopening.run(timeout: 3) },
                moveCIBAside: { _ = try CIBDirectory(path: CIBDirectory.standardPath).moveAway() }
            )
            try Agent(program: program, source: source, relay: relay).serve()
        }
    }
}
