import Applications
import CmanTools

/// A message from the driver to a node. Each request can be repeated.
package enum AgentRequest: Codable, Sendable {
    case query(NodeQuery)
    case change(NodeChange)

    /// The files whose content goes with it.
    package var files: [UpgradePlan.File] {
        switch self {
        case .query(.check(let old, let new, let key, _, _)): [old, new, key].compactMap(\.self)
        case .query(.probeGroups(let request)): if case .planned(let file) = request.source { [file] } else { [] }
        case .query(.testStart(let request)): if case .planned(let file) = request.source { [file] } else { [] }
        case .query(.checkRingNames(let file, _)): [file]
        case .query: []
        case .change(let change):
            change.operations.compactMap { if case .write(let file) = $0.effect { file } else { nil } }
        }
    }
}

/// A request that changes nothing.
package enum NodeQuery: Codable, Sendable {
    case observe(paths: [String], links: Bool)
    case readFile(path: String)
    case readCIB
    case readCatalog
    /// The node's shell answers these ten, without the agent. The probes are those of `CmanPlan.Service`.
    case observeCman
    case probeByShell([String: ShellProbe])
    case readFacts(ServiceStorage)
    case readDevices(DeviceQuery)
    case readProcesses(ProcessQuery)
    case readMySQLServers
    case readCollations(CollationQuery)
    case readListeners(mounts: [String])
    case probePorts([PortTarget])
    case readSample(StorageSample)
    case probeGroups(GroupProbe)
    case testStart(TestStart)
    /// Resolves the nodelist of a corosync.conf. `former` has cman's address of each node that keeps it.
    case checkRingNames(UpgradePlan.File, former: [String: String])
    /// Validates each fence device, and asks for its plugs. Those of the nodes in `running` must be on.
    case probeFencing(running: [String], cib: String?)
    /// The instances whose recurring monitor has passed.
    case readMonitors
    case readBridge
    case readStorage(withCIB: Bool)
    case readSetting(CIBSetting)
    /// The node's entry in the CIB, as XML.
    case readDefinition(node: String)
    /// The output of `corosync-cmapctl` and `corosync-quorumtool -l`.
    case readMembers
    /// `ringbridge check --network`, with `key` in place of a key file that does not exist yet.
    case check(
        old: UpgradePlan.File,
        new: UpgradePlan.File,
        key: UpgradePlan.File?,
        target: UpgradeTarget,
        order: [UInt32]
    )
    /// The Pacemaker checks with this node's tools, on `cib` or else on the live CIB. The node never had the agents
    /// of the resources in `uninstalled`.
    case examine(cib: String?, uninstalled: [String] = [])
    /// Runs each agent's probe and validation. The node's cluster stack must be stopped.
    case probeResources(cib: String)
    /// Asks for the scheduler's actions after each list of changes, on a copy of the CIB.
    case simulate([[PlannedChange]])
    /// Asks what the scheduler would start on `node` alone, without the node's attributes.
    case simulateStart(node: String, others: [String])
    /// Answers when the DC is idle, or after a few seconds.
    case awaitIdle(dc: String)
    /// The services `names`, or else all.
    case readUnits(names: [String]?)
    case readServices
    case askApplication(ReplicatedService)
    /// Why a replica that is away for `absence` seconds might never catch up.
    case readRisks(ReplicatedService, absence: Double)
    /// Unless DRBD `isExpected`, only a node that has loaded its module is asked.
    case readDRBD(isExpected: Bool)
    case readManualStep(ReplicatedService)
    case readPackages
    /// By package, the resources whose agent or program it contains.
    case readNeededPackages(cib: String)
    /// The configuration files that the package manager has set aside within that time.
    case readFilesSetAside(seconds: Double)
    /// For each PostgreSQL server among `resources`, the databases whose indexes may have another glibc's sort order.
    case readStaleDatabases(resources: [String])
    case readHostSetup
    case probePort(address: String, port: UInt16)
    /// Captures corosync's packets until `sources` addresses were heard, among them `addresses`.
    case listen(sources: Int, addresses: [String])
}

/// The known properties of the new systems.
package struct UpgradeTarget: Codable, Sendable {
    /// `ID-VERSION_ID`.
    package var release: String?
    package var pacemaker: String?

    package init() {}
}

/// A request that needs the node's lock. `operations` lists what it does.
package enum NodeChange: Codable, Sendable {
    case claim(takesOver: Bool)
    case set(CIBChange)
    case shell(ShellChange)
    case cman(CmanChange)
    /// Stops the cluster stack, and keeps it from starting at boot.
    case stop
    case write([UpgradePlan.File])
    case delete(paths: [String])
    /// Unmasks the stack, enables `enabled`, and with `relayPorts` installs the relay.
    case install([UpgradePlan.File], enabled: [ServiceUnit], relayPorts: [UInt16]?)
    case start([ServiceUnit])
    case startServices([String])
    case enable([ServiceUnit])
    /// Stops csync2, or lets it run again.
    case suspendCopying(Bool)
    case setCIBAside
    case reload
    case renumber(node: String, id: UInt32, definition: String)
    case reopen
    /// Tells Pacemaker that `node` is off, and lets corosync have quorum without having seen it.
    case confirmFencing(node: String)
    /// The same, after a fence device has switched `node` off.
    case fence(node: String)
    /// Asks the fencer now for what Pacemaker's controller will ask once its running actions have ended.
    case hastenFencing(node: String)
    case updateScores(resource: String, ApplicationKind)
    case makePromotable(resource: String, ApplicationKind, node: String)
    case markStale(resource: String, ApplicationKind, node: String)
    case removeDropIns
    /// Stops and removes the relay, and closes those of `ports` that the driver opened.
    case removeRelay(ports: [UInt16])
    /// The packets that the relay has saved at each membership change.
    case deleteRecordings
    /// Removes the lock, and the program if the driver has copied it.
    case release
}
