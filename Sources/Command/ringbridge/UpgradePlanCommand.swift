import ArgumentParser
import Glibc
import PacemakerPreflight
import Preflight
import PreflightKit
import Reporting
import UpgradeDriver
import UpgradeWorkstation

struct UpgradePlanCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "plan",
        abstract: "Discover the cluster from one node, choose a method, and check it.",
        discussion: """
            Runs the preflight checks on every node, and prints the order of the nodes and the expected moves of \
            services. It writes the plan and a report to the --output directory, and changes nothing in the cluster. \
            See \(Documentation.path("docs/upgrade/driver.md")), and for a cman cluster \
            \(Documentation.path("docs/upgrade/cman-to-pacemaker.md")). The last two examples move from cman, without \
            and with the bridge.

            Examples:
              ringbridge upgrade plan --ssh root@node1 --patch --output december/
              ringbridge upgrade plan --ssh root@node1 --hooks hooks/ \\
                  --release debian-13 --output trixie/
              ringbridge upgrade plan --ssh root@node1 --keep-system --output knet/
              ringbridge upgrade plan --ssh root@node1 --release rhel-9 --output move/
              ringbridge upgrade plan --ssh root@node1 --release rhel-9 --output move/ \\
                  --new-address node1=10.0.0.21 --new-address node2=10.0.0.22 \\
                  --new-address node3=10.0.0.23 \\
                  --spare-address 10.0.0.11 --spare-address 10.0.0.12
            """
    )

    @Option(
        help: ArgumentHelp(
            "The ssh destination of any node. A user other than root needs sudo without a password.",
            valueName: "[user@]host"
        )
    )
    var ssh: String

    @Option(
        help: ArgumentHelp("A new directory for the plan. It will contain the cluster's key.", valueName: "directory"),
        completion: .directory
    )
    var output: String

    @Option(
        help: ArgumentHelp(
            "The hooks that upgrade a node's system; see \(Documentation.path("docs/upgrade/hooks.md")).",
            valueName: "directory"
        ),
        completion: .directory
    )
    var hooks: String?

    @Flag(help: "Install the updates of each node's package manager: apt, dnf or zypper. This needs no hooks.")
    var patch = false

    @Option(
        help:
            """
            The default is cutover from cman (bridge with --new-address), relay from udp or udpu to corosync 3, \
            reload for a new key or address, and otherwise rolling.
            """
    )
    var method: UpgradePlan.Method?

    @Option(
        help: ArgumentHelp(
            "ID-VERSION_ID of the new /etc/os-release, such as debian-13 or sles-16.",
            valueName: "release"
        )
    )
    var release: String?

    @Option(
        help: ArgumentHelp(
            "The Pacemaker version of the new systems, such as 3, if --release does not imply it.",
            valueName: "version"
        )
    )
    var pacemaker: String?

    @Flag(help: "Leave the operating systems alone: change the transport only, or just restart the cluster stack.")
    var keepSystem = false

    @Flag(help: "With --patch, never reboot a node; otherwise, do not wait for a reboot after its upgrade.")
    var noReboot = false

    @Flag(help: "With --patch, reboot every node, even if no update needs it.")
    var reboot = false

    @Option(
        help: ArgumentHelp(
            "The order of the nodes. By default those with a primary come last.",
            valueName: "node,node,..."
        )
    )
    var order: String?

    @Flag(help: "At the end, return the services to the nodes that they run on now.")
    var failback = false

    @OptionGroup var overrides: CheckOverrides

    @Flag(help: "Enable encryption with a new key, by reloading corosync.conf.")
    var encrypt = false

    @Flag(help: "Replace the key, by reloading corosync.conf.")
    var newKey = false

    @Option(
        help: ArgumentHelp(
            "Move the ring to this address, which the node must already have; give one for each node.",
            valueName: "node=address"
        )
    )
    var address: [String] = []

    @Option(help: ArgumentHelp("With --address: the knet link that gets the new addresses.", valueName: "number"))
    var link = 0

    @Option(
        help: ArgumentHelp("From cman: your edited result of `ringbridge convert`.", valueName: "directory"),
        completion: .directory
    )
    var converted: String?

    @OptionGroup var conversion: ConversionOptions

    @Option(
        help: ArgumentHelp(
            "With the bridge: the address that corosync will use; give one for each node.",
            valueName: "node=address"
        )
    )
    var newAddress: [String] = []

    @Option(help: ArgumentHelp("With the bridge: an unused address in cman's subnet; give two.", valueName: "address"))
    var spareAddress: [String] = []

    @Option(help: ArgumentHelp("Run the bridge on this host, not on upgraded nodes.", valueName: "[user@]host"))
    var bridgeHost: String?

    @Option(
        help: ArgumentHelp("How ssh reaches a node, if not by its name; repeatable.", valueName: "node=destination")
    )
    var sshNode: [String] = []

    @Option(
        help: ArgumentHelp("A configuration file for ssh, in place of ~/.ssh/config.", valueName: "file"),
        completion: .file()
    )
    var sshConfig: String?

    @Option(
        help: ArgumentHelp("The static executable for the nodes, if this one does not run there.", valueName: "file"),
        completion: .file()
    )
    var program: String?

    @Option(
        help: ArgumentHelp(
            "The number of simulated upgrades with injected faults. (default: 2; above 8 nodes 1; above 16 none)",
            valueName: "count"
        )
    )
    var seeds: Int?

    @Flag(help: "Print every check and note. The plan's plan.txt has them in any case.")
    var verbose = false

    @Flag(help: "Print one JSON object.")
    var json = false

    func validate() throws {
        let isReload = encrypt || newKey || !address.isEmpty
        if isReload, method ?? .reload != .reload {
            throw ValidationError("--encrypt, --new-key and --address need --method reload")
        }
        let describesNewSystem = release != nil || pacemaker != nil || noReboot
        if keepSystem || isReload, describesNewSystem {
            throw ValidationError(
                "--release, --pacemaker and --no-reboot describe a new system, and this plan keeps the systems"
            )
        }
        let hasOtherMethod = method != nil && method != .rolling
        let conflictsWithPatch = isReload || keepSystem || release != nil || hasOtherMethod
        if patch, conflictsWithPatch {
            throw ValidationError(
                """
                --patch keeps the release and the transport: omit --release, --keep-system, \
                --method and the reload options
                """
            )
        }
        if reboot, !patch || noReboot { throw ValidationError("--reboot needs --patch, and excludes --no-reboot") }
        if isReload, order != nil || failback {
            throw ValidationError("a reload moves nothing: omit --order and --failback")
        }
        if let release, let error = ReleaseName.error(in: release) {
            throw ValidationError("--release \(release): \(error)".visible)
        }
        if let pacemaker, PacemakerVersion(pacemaker) == nil {
            throw ValidationError("--pacemaker needs a version such as 3 or 2.1.7")
        }
        guard (0...10_000).contains(seeds ?? 0) else { throw ValidationError("--seeds needs a number from 0 to 10000") }
        _ = try Self.pairs(address, "--address")
        _ = try Self.pairs(newAddress, "--new-address")
        _ = try Self.pairs(sshNode, "--ssh-node")
    }

    func run() throws {
        var request = Planner.Request()
        request.ssh = ssh
        request.output = output
        request.hooks = hooks
        request.sshConfiguration = sshConfig
        request.program = program
        request.method = method
        request.pacemaker = pacemaker
        request.seeds = seeds
        request.system = keepSystem ? nil : UpgradePlan.SystemChange(release: release, needsReboot: !noReboot)
        if patch { request.system?.patchReboot = reboot ? .always : noReboot ? .never : .ifNeeded }
        request.order = order?.split { $0 == "," || $0.isWhitespace }.map(String.init) ?? []
        request.failsBack = failback
        request.expendable = overrides.allowStop
        request.accepted = overrides.accepted
        request.answers = overrides.answers.applied(to: PlanAnswers())
        if !json, DriverDisplay.isInteractive { request.dialogue = Self.ask }
        request.queryTimeout = overrides.queries.queryTimeout
        request.startTimeout = overrides.services.startTimeout
        request.ports = overrides.services.corrections
        request.encrypts = encrypt
        request.replacesKey = newKey
        request.link = link
        request.cman.converted = converted
        request.cman.conversion = try conversion.read()
        request.cman.newAddresses = try Self.pairs(newAddress, "--new-address")
        request.cman.spareAddresses = spareAddress
        request.cman.bridgeHost = bridgeHost
        request.addresses = try Self.pairs(address, "--address")
        request.destinations = try Self.pairs(sshNode, "--ssh-node")
        let isTerminal = isatty(STDERR_FILENO) == 1
        func show(_ text: String) { if isTerminal { StandardError.write("\r\u{1B}[K\(text.visible)") } }
        let result = try {
            defer { show("") }
            return try Planner(request, version: Version.text, progress: show).run()
        }()
        let apply = "`ringbridge upgrade apply \(Shell.word(output).visible)`"
        let next =
            "The plan is in \(output.visible), with \(PlanDirectory.planPage) for the change ticket.\n"
            + "Start with \(apply); add --dry-run to read its steps first.\n"
        print(
            json ? try JSON.line(result) : result.text(width: Terminal.width, next: next, isVerbose: verbose),
            terminator: ""
        )
        throw ExitCode(result.report.hasFailed ? 1 : 0)
    }

    /// All questions are shown before the first answer. The end of the input leaves the rest open.
    @Sendable private static func ask(_ questions: [OpenQuestion]) -> [Bool?] {
        let texts = questions.enumerated().map { "\($0 + 1). \($1.text.visible)\n" }
        print("\r\u{1B}[K\n" + TextWrap.paragraphs(texts.joined(separator: "\n"), width: Terminal.width))
        return questions.indices.map { index in
            while true {
                print("Your answer to \(index + 1) (yes or no): ", terminator: "")
                fflush(nil)
                guard let line = readLine() else { return nil }
                let word = line.lowercased().filter { !$0.isWhitespace }
                if let answer = AnswerOptions.Answer(rawValue: word) { return answer == .yes }
            }
        }
    }

    private static func pairs(_ words: [String], _ option: String) throws -> [String: String] {
        try words.reduce(into: [:]) { pairs, word in
            let parts = word.split(separator: "=", maxSplits: 1).map(String.init)
            guard parts.count == 2, pairs.updateValue(parts[1], forKey: parts[0]) == nil else {
                throw ValidationError("\(option) \(word.visible): write NODE=VALUE, once for each node")
            }
        }
    }
}

extension UpgradePlan.Method: ExpressibleByArgument {}
