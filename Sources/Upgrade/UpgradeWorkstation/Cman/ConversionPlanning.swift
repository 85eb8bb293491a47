import BridgeConfiguration
import BridgePreflight
import CmanConversion
import CmanTools
import Configuration
import DaemonQueries
import EngineKit
import Glibc
import Reporting
import TotemNode
import UpgradeAgent
import UpgradeDriver
import WireFormat

/// Makes the files of the new side from a conversion, which may be the administrator's.
extension CmanPlanner {
    private static let keyBytes = 256
    static let storageAgents: Set = ["Filesystem", "LVM-activate", "LVM"]
    /// They read none of a service's files.
    static let auxiliaryAgents = Set(["IPaddr2"] + CompanionAgent.allCases.map(\.rawValue))

    func convert() throws {
        let files = try request.cman.converted == nil ? ownConversion() : editedConversion()
        guard !planner.hasFailed, let ringText = files[.corosyncConf], let cibText = files[.cib] else { return }
        let ring = try CorosyncConf(text: ringText, file: path(of: .corosyncConf))
        checkTolerance(ofToken: Int(ring.timers.token.milliseconds))
        if plan.method == .bridge {
            quorumOverlap = Int((ring.timers.token + ring.timers.consensus).milliseconds) / 1000
        }
        let key = Planner.randomBytes(Self.keyBytes)
        try planRings(ringText, ring, key: key)
        guard !planner.hasFailed else { return }
        try planCIB(cibText, of: ring.clusterName ?? "", installer: files[.agents])
        if plan.method == .bridge { try planBridge(files[.bridge] ?? "", ringText: ringText, ring, key: key) }
    }

    /// For messages.
    func path(of file: ClusterConversion.File) -> String {
        guard let directory = request.cman.converted else { return file.rawValue }
        return directory + (directory.hasSuffix("/") ? "" : "/") + file.rawValue
    }

    private var conversionRequest: ConversionRequest {
        var conversion = request.cman.conversion
        conversion.storage = hostStorage
        conversion.target = ConversionTarget(release: plan.system?.release)
        conversion.mysqlServers = mysqlServers
        conversion.timers = timers
        conversion.isDriven = true
        return conversion
    }

    private func editedConversion() throws -> [ClusterConversion.File: String] {
        if plan.method == .bridge, access(path(of: .cib), F_OK) == 0, access(path(of: .bridge), F_OK) != 0 {
            let remedy = "convert again with --new-address for each node, or pass --method cutover"
            planner.fail("files", "the method bridge needs \(path(of: .bridge))", remedy: remedy)
            return [:]
        }
        guard request.cman.conversion == ConversionRequest() else {
            planner.fail(
                "options",
                "--wrap, --fencing, --cluster-name and --qdevice have no effect with --converted",
                remedy: "pass them to `ringbridge convert`"
            )
            return [:]
        }
        let own = try? ClusterConversion(text: document.text, file: NodePaths.clusterConf, request: conversionRequest)
        cman.uncheckedTasks = own?.uncheckedTasks ?? ["the tasks in the report of your own conversion"]
        let remedy = "read the first section of the report of `ringbridge convert`"
        planner.note("behaviour", "not checked: how your own CIB differs from rgmanager", remedy: remedy)
        var needed: [ClusterConversion.File] = [.corosyncConf, .cib] + (plan.method == .bridge ? [.bridge] : [])
        if access(path(of: .agents), F_OK) == 0 { needed.append(.agents) }
        return try Dictionary(uniqueKeysWithValues: needed.map { ($0, try ConfigurationFile.text(of: path(of: $0))) })
    }

    private func ownConversion() throws -> [ClusterConversion.File: String] {
        var addresses: [String: IPAddress] = [:]
        for name in plan.order where plan.method == .bridge {
            addresses[name] = request.cman.newAddresses[name].flatMap {
                IPAddress(String($0.prefix { $0 != "/" }))
            }
            guard addresses[name] == nil else { continue }
            let remedy = "pass --new-address \(name)=ADDRESS and --spare-address twice, or use --method cutover"
            planner.fail("addresses", "the bridge needs a second IP address for \(name)", remedy: remedy)
        }
        guard !planner.hasFailed else { return [:] }
        var numbered = document
        numbered.addMissingIDs(first.report.membership?.members ?? [:])
        do {
            let bridge = BridgeRequest(newAddresses: addresses, first: addresses.isEmpty ? nil : plan.order[0])
            let conversion = try ClusterConversion(
                text: numbered.text,
                file: NodePaths.clusterConf,
                bridge: bridge,
                request: conversionRequest
            )
            try planner.directory.write(Array(conversion.report.utf8), as: "conversion.txt")
            let summary = "\(planner.directory.path)/conversion.txt lists what changes, and what the new systems need"
            planner.note(
                "conversion",
                summary,
                remedy: "`apply` installs the files and the key, and starts the services"
            )
            cman.uncheckedTasks = conversion.uncheckedTasks
            planner.findings.insert(contentsOf: conversion.differences, at: 0)
            return conversion.files
        } catch let error as ConfigurationError {
            let remedy = "run `ringbridge convert` on an edited copy, and pass the completed result with --converted"
            planner.note("conversion", "cluster.conf cannot be converted as it is", remedy: remedy)
            throw error
        }
    }

    private func planCIB(_ text: String, of cluster: String, installer: String?) throws {
        let file = path(of: .cib)
        guard var cib = try? CIBElement(text), let configuration = cib.elements("configuration").first else {
            return planner.fail("files", "\(file) is not a CIB", remedy: "check it with `crm_verify --xml-file`")
        }
        // An error must name a line of the user's file, and not of the edited copy below.
        _ = try BridgedCIB(text: text, source: file)
        let exclusions = plan.nodes.map { PacemakerExclusion(id: $0.id, name: $0.name) }
        for exclusion in exclusions {
            cman.nodes[exclusion.name]?.exclusion = exclusion.addition
            cman.nodes[exclusion.name]?.inclusion = exclusion.removal
        }
        cib.children = [try Self.excludingAllButFirst(exclusions, in: safeguarded(configuration))]
        let result = cib.indentedText()
        cman.cib = try planner.directory.store(
            Array(result.utf8),
            as: "cib.xml",
            for: NodePaths.convertedCIB,
            isSecret: true
        )
        let checks = ServiceChecks(
            try BridgedCIB(text: result, source: file),
            services: conf.services,
            legacy: Array(exclusions.dropFirst()),
            upgraded: [exclusions[0]]
        )
        planner.findings += checks.findings.map { finding in
            guard finding.subject == "properties", finding.severity == .critical else { return finding }
            var finding = finding
            let waiver = Waiver(.fencing, saying: finding.summary)
            finding.remedy = "configure fencing in cluster.conf or with --converted, or pass \(waiver.option)"
            if request.accepted.covers(waiver) { finding.severity = .warning }
            return finding
        }
        let groups = Dictionary(grouping: configuration.elements("resources", "group")) {
            $0.value(of: "rgmanager-name", in: "meta_attributes")
        }
        let all = ConfiguredResource.all(in: configuration, on: "")
        let resources = Dictionary(all.map { ($0.id, $0) }) { first, _ in first }
        planLockTables(of: cluster, mountedBy: all)
        cman.handovers = schedule.handovers.map { handover in
            let storage = storage(of: handover, in: configuration)
            var followsStorage = storage != nil
            let services = handover.services.compactMap { legacy -> CmanPlan.Service? in
                guard var service = service(legacy, groups[legacy.name] ?? [], followsStorage: &followsStorage) else {
                    return nil
                }
                let members = service.resources.compactMap { resources[$0] }
                Self.describe(&service, legacy, members)
                let isReplicated =
                    !hostStorage.dualPrimaries.isEmpty || legacy.resources.contains { $0.storageRole == .replica }
                let hidden = members.filter { $0.type == "LVM-activate" && (isReplicated || $0.needsLocks) }
                service.hiddenVolumes = hidden.map(\.id)
                return service
            }
            var planned = CmanPlan.Handover(services, position: handover.position)
            planned.storage = storage
            return planned
        }
        try planAgents(installer: installer, for: all)
        let clones = cman.handovers.flatMap { $0.storage?.clones ?? [] }
        let hidden = (clones + cman.services).flatMap { $0.hiddenVolumes }
        if !hidden.isEmpty {
            let task = "the volume groups of \(Phrase.list(hidden)), which the new side can read only in the handover"
            cman.uncheckedTasks.append(task)
        }
        guard let confirming = all.first(where: { $0.type == AgentInstaller.confirmingAgent }) else { return }
        let summary =
            "Pacemaker will wait for your confirmation instead of fencing \(confirming["pcmk_host_list"] ?? "a node")"
        planner.findings.append(.warn(summary, remedy: "supply fence devices with --fencing", about: "fencing"))
    }

    private func safeguarded(_ configuration: CIBElement) -> CIBElement {
        var safeguards = Safeguards(configuration: configuration)
        let isBridged = plan.method == .bridge
        if isBridged {
            safeguards.freeze()
        } else if plan.nodes.count > 1 {
            safeguards.delayFencing(of: plan.order[0])
        }
        guard !safeguards.changes.isEmpty else { return configuration }
        // A cluster of two goes on needing its delay.
        let isTemporary = isBridged || plan.nodes.count > 2
        if isTemporary { cman.temporarySettings = safeguards.changes }
        let effect =
            isBridged
            ? "no-quorum-policy is freeze, so that Pacemaker keeps its services running without the bridge's votes"
            : "the fencing of \(plan.order[0]) is delayed by 5 s, so that two upgraded nodes do not fence each other"
        planner.note("quorum", isTemporary ? "until `finish`, \(effect)" : effect)
        return safeguards.configuration
    }

    /// The conversion may have been made for another order, or without a bridge.
    private static func excludingAllButFirst(_ nodes: [PacemakerExclusion], in original: CIBElement) throws
        -> CIBElement
    {
        var configuration = original
        let bans = try nodes.dropFirst().map { try CIBElement($0.ban) }
        let ids = Set(nodes.map(\.banID))
        configuration.edit("constraints", creating: true) { list in
            list.children = list.children.filter { !ids.contains($0["id"] ?? "") } + bans
        }
        configuration.edit("nodes", creating: true) { list in
            list.children = nodes.map { node in
                var attributes = ["id": "\(node.id)", "uname": node.name]
                if node != nodes[0] { attributes["type"] = "remote" }
                let content = list.children.first { $0["uname"] == node.name }?.children ?? []
                return CIBElement(name: "node", attributes: attributes, children: content)
            }
        }
        return configuration
    }

    private func service(_ legacy: LegacyService, _ groups: [CIBElement], followsStorage: inout Bool) -> CmanPlan
        .Service?
    {
        guard groups.count == 1, let id = groups[0]["id"], !groups[0].elements("primitive").isEmpty else {
            let remedy = "give exactly one group the meta attribute rgmanager-name=\(legacy.name)"
            planner.fail("services", "\(path(of: .cib)) has no group for \(legacy.name)", remedy: remedy)
            return nil
        }
        var service = CmanPlan.Service(name: legacy.name, group: id)
        service.nodes = legacy.nodes
        service.wasRunning = owner(of: legacy.name) != nil
        service.probes = legacy.probes(besides: hostStorage)
        service.subjects = legacy.subjects
        for member in groups[0].elements("primitive") {
            let name = member["id"] ?? ""
            service.resources.append(name)
            if followsStorage, !Self.auxiliaryAgents.contains(member["type"] ?? "") {
                service.needingStorage.append(name)
            }
            let isShare = member.value(of: "rgmanager_type", in: "instance_attributes") == "netfs"
            if Self.storageAgents.contains(member["type"] ?? "") || isShare { followsStorage = true }
            guard !member.elements("operations", "op").contains(where: { $0["name"] == "monitor" }) else { continue }
            planner.fail("services", "\(name) has no monitor, so its start cannot be verified", remedy: "add one")
        }
        return service
    }
}
