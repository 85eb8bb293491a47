import Applications
import CmanTools
import Masking
import Reporting
import UpgradeModel

/// A node's answer to one request.
package enum AgentReply: Codable, Sendable {
    /// How a node's packets look on the wire.
    package enum Protection: String, Codable, Sendable {
        case plain
        case currentKey = "current-key"
        case otherKey = "other-key"
    }

    case done
    case failure(DriverFinding)
    case report(NodeReport)
    case cman(CmanReport)
    case bridge(BridgeReport)
    case instances([ResourceInstance])
    case text(String)
    case file([UInt8])
    case noSuchFile
    case setting(CIBChange)
    case findings([CodableFinding])
    case verdicts([Check: Verdict])
    /// For each list of changes, the operations of each transition.
    case simulation([[[ResourceOperation]]])
    case services([ReplicatedService])
    case answer(ApplicationAnswer)
    /// By name.
    case drbd([String: DRBDResource])
    case manualStep(ManualStep?)
    case packages(PackageInventory)
    case paths([String])
    case lists([String: [String]])
    case hostSetup(HostSetup)
    /// By resource.
    case probes([String: ProbeResult])
    case answers([String: ProbeAnswer])
    case facts(ServiceFacts)
    case collations(CollationReport)
    case testStart(TestStart.Result)
    case faults([String])
    case devices(DeviceReport)
    case processes(ProcessList)
    case listeners([Listener])
    case rounds([PortRound])
    case units([SystemService])
    case flag(Bool)
    case catalog(ResourceCatalog)
    case storage(NodeStorage)
    /// By source address.
    case heard([String: Protection])

    // For `UpgradeSite.ask`, which turns a reply of another kind into a failure.
    var asDone: Void? { if case .done = self { () } else { nil } }
    package var asReport: NodeReport? { if case .report(let value) = self { value } else { nil } }
    var asCman: CmanReport? { if case .cman(let value) = self { value } else { nil } }
    var asBridge: BridgeReport? { if case .bridge(let value) = self { value } else { nil } }
    var asInstances: [ResourceInstance]? { if case .instances(let value) = self { value } else { nil } }
    package var asText: String? { if case .text(let value) = self, !value.isEmpty { value } else { nil } }
    package var asFile: [UInt8]? { if case .file(let value) = self { value } else { nil } }
    package var asOptionalFile: [UInt8]?? { if case .noSuchFile = self { .some(nil) } else { asFile.map { $0 } } }
    var asSetting: CIBChange? { if case .setting(let value) = self { value } else { nil } }
    var asVerdicts: [Check: Verdict]? { if case .verdicts(let value) = self { value } else { nil } }
    package var asServices: [ReplicatedService]? { if case .services(let value) = self { value } else { nil } }
    var asAnswer: ApplicationAnswer? { if case .answer(let value) = self { value } else { nil } }
    var asManualStep: ManualStep?? { if case .manualStep(let value) = self { .some(value) } else { nil } }
    package var asDRBD: [String: DRBDResource]? { if case .drbd(let value) = self { value } else { nil } }
    package var asRisks: [Finding]? { if case .findings(let value) = self { value.map(\.finding) } else { nil } }
    var asPackages: PackageInventory? { if case .packages(let value) = self { value } else { nil } }
    var asPaths: [String]? { if case .paths(let value) = self { value } else { nil } }
    package var asLists: [String: [String]]? { if case .lists(let value) = self { value } else { nil } }
    package var asHostSetup: HostSetup? { if case .hostSetup(let value) = self { value } else { nil } }
    var asProbes: [String: ProbeResult]? { if case .probes(let value) = self { value } else { nil } }
    package var asAnswers: [String: ProbeAnswer]? { if case .answers(let value) = self { value } else { nil } }
    package var asFacts: ServiceFacts? { if case .facts(let value) = self { value } else { nil } }
    package var asCollations: CollationReport? { if case .collations(let value) = self { value } else { nil } }
    package var asDevices: DeviceReport? { if case .devices(let value) = self { value } else { nil } }
    var asProcesses: ProcessList? { if case .processes(let value) = self { value } else { nil } }
    package var asListeners: [Listener]? { if case .listeners(let value) = self { value } else { nil } }
    package var asRounds: [PortRound]? { if case .rounds(let value) = self, !value.isEmpty { value } else { nil } }
    var asTestStart: TestStart.Result? { if case .testStart(let value) = self { value } else { nil } }
    var asFaults: [String]? { if case .faults(let value) = self { value } else { nil } }
    var asUnits: [SystemService]? { if case .units(let value) = self { value } else { nil } }
    var asFlag: Bool? { if case .flag(let value) = self { value } else { nil } }
    package var asCatalog: ResourceCatalog? {
        if case .catalog(let value) = self, value.isPlausible { value } else { nil }
    }
    var asStorage: NodeStorage? { if case .storage(let value) = self { value } else { nil } }
    var asHeard: [String: Protection]? { if case .heard(let value) = self { value } else { nil } }

    package func asSimulation(count: Int) -> [[[ResourceOperation]]]? {
        if case .simulation(let value) = self, value.count == count { value } else { nil }
    }

    package var asFindings: [Finding]? {
        if case .findings(let value) = self, !value.isEmpty { value.map(\.finding) } else { nil }
    }
}

/// The result of a check that runs on a node.
package enum Verdict: Codable, Sendable, Equatable {
    case passed
    case failed([String])
    case unknown([String])
}

package struct NodeStorage: Codable, Sendable {
    /// By directory.
    package var freeMiB: [String: UInt64]
    /// Whether cib.xml is as recent as the live CIB.
    package var hasCurrentCIB: Bool

    package init(freeMiB: [String: UInt64], hasCurrentCIB: Bool) {
        self.freeMiB = freeMiB
        self.hasCurrentCIB = hasCurrentCIB
    }
}

/// The Codable form of `Finding`, for the agent's reply and the change report.
package struct CodableFinding: Codable, Sendable {
    private var severity: String
    private var subject: String
    private var file: String?
    private var line: Int?
    private var summary: String
    private var remedy: String?
    private var details: [String]

    package init(_ finding: Finding) {
        severity = finding.severity.rawValue
        subject = finding.subject
        file = finding.place?.file
        line = finding.place?.line
        summary = Secrets.masked(finding.summary)
        remedy = finding.remedy
        details = finding.details.map(Secrets.masked)
    }

    package var finding: Finding {
        let place = file.map { ConfigurationPlace(file: $0, line: line) }
        let severity = Finding.Severity(rawValue: severity) ?? .critical
        return Finding(severity, about: subject, at: place, summary, remedy: remedy, details: details)
    }
}
