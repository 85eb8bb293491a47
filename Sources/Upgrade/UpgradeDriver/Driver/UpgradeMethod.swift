import UpgradeModel

/// What differs between the ways of upgrading a cluster. The commands, gates, holds, outages and reports are the
/// driver's, and ask the plan's method for the rest.
typealias UpgradeMethod = MethodProcedure & MethodObservation & MethodAdvice & MethodSupervision

/// A part of an upgrade or a rollback that runs as a whole. A run holds only between two of them.
enum Phase {
    case preparation
    case visit(UpgradePlan.Node, VisitPurpose)
    /// A configuration that all nodes take by a reload.
    case stage(Int)
    /// Services move to the other resource manager, or back.
    case handover(Int)
    case handBack(Int)
    case conclusion(VisitPurpose)
}

/// A method's phases and steps. Whatever ends a run early throws a `DriverOutcome`.
protocol MethodProcedure {
    /// The request that takes a node's lock.
    func claim(takesOver: Bool) -> NodeChange
    /// Before every command: repairs what would keep its first gate closed for good.
    func recover() throws
    /// `--fence` and `--confirm-fenced`. Returns nil if `apply` goes on.
    func proceed(without lost: String) throws -> DriverOutcome?
    /// Before the first phase of `apply`.
    func resume() throws

    /// The phase that is under way, or else the next one; nil if only the conclusion remains.
    var nextPhase: Phase? { get }
    func run(_ phase: Phase) throws
    /// The node that is upgraded next; nil if the run must not hold now.
    var nodeAfterHold: UpgradePlan.Node? { get }
    /// An action that only this method's steps have.
    func perform(_ action: Action, of step: Step, observed: () -> ClusterSnapshot) throws
    /// The steps that remain if all goes well. With `isExact`, it asks the nodes for what the commands need.
    func remainingSteps(on snapshot: ClusterSnapshot, isExact: Bool) throws -> [Step]

    /// After the last phase of `apply`.
    func verify() throws
    /// `finish` begins with the first of these.
    var finishingSteps: [UpgradeStep] { get }
    var mayFinish: Bool { get }
    /// What `finish` does before the conclusion.
    func prepareConclusion(restarts: Bool) throws

    /// Why the journal alone rules a rollback out.
    func refusal(ofRollback name: String?) -> DriverOutcome?
    /// Before the first phase of a rollback: deals with the visit that is under way.
    func beginRollback(of name: String?) throws
    /// Nil once the node `name`, or else every node, is rolled back.
    func rollbackPhase(of name: String?) throws -> Phase?
    /// After the last phase of a rollback.
    func verifyRollback() throws

    /// Whether the rollback `visit` has yet to do anything that `returnToService` could not undo.
    func canCancel(_ visit: Visit) -> Bool
    /// The administrator may have begun to restore the system by hand.
    func hasKeptSystem(since visit: Visit) throws -> Bool
    /// Ends a cancelled rollback.
    func returnToService() throws
}

/// A service that is not known to run.
struct MissingService {
    var name: String
    var state: Outage.State
    /// The resource manager that would know.
    var manager = "Pacemaker"
    /// The port that does not answer, although the manager runs the service.
    var endpoint: Endpoint?
}

/// How a method sees the cluster and its services.
protocol MethodObservation {
    /// `isDuringHook` leaves out the visited node if that may be rebooting.
    func survey(isDuringHook: Bool) -> ClusterSurvey
    /// Adds what the journal must keep because it cannot be observed later.
    func addObservations(of snapshot: ClusterSnapshot, to entry: inout JournalEntry)
    /// For `status`.
    func problems(in snapshot: ClusterSnapshot, isRunning: Bool) -> [DriverFinding]
    /// For `status`; nil if all services have one manager.
    func services(in snapshot: ClusterSnapshot) -> [ServiceStatus]?
    /// For `status`; nil if all nodes have their configured votes.
    func shiftedVotes(in snapshot: ClusterSnapshot?) -> ShiftedVotes?

    /// Checks the names of `--allow-stop`, and adds those that they stand for.
    func expanding(_ expendable: [String]) throws -> [String]
    /// The services that no node but those in `excluded` is known to run.
    func missingServices(in snapshot: ClusterSnapshot, excluding excluded: Set<String>, expendable: [String])
        -> [MissingService]
    /// Those of `addresses` whose service runs according to its manager, each with its node.
    func running(_ addresses: [ServiceAddress], in snapshot: ClusterSnapshot) -> [(
        address: ServiceAddress, owner: String
    )]
    /// The services about which the survey has not asked.
    func unaskedServices(in snapshot: ClusterSnapshot) -> Set<String>
    /// Whether the current step interrupts `service` by design.
    func mayBeMoving(_ service: String) -> Bool
    /// Whether something else than a planned move explains a missing service.
    func showsFailure(_ snapshot: ClusterSnapshot) -> Bool

    /// Measures the interruptions from survey to survey.
    func follow(_ snapshot: ClusterSnapshot)
    func storeObservations() throws
    /// `measured` are those at the ports.
    func interruptions(measured: [Interruption]) -> [Interruption]
    func row(for visit: Visit) -> DriverOutcome.Row
}

/// What the administrator reads at the hold after the first node.
struct FirstTrial {
    var advice: String
    var notes: [String] = []
    /// What will close a later gate.
    var findings: [DriverFinding] = []
}

/// A method's part in the driver's messages.
protocol MethodAdvice {
    /// What the next phase is about, such as a node's name.
    var nextTask: String { get }
    /// The services that the steps with this `stage` hand over.
    func services(ofStage stage: Int?) -> String?
    /// A line about the interruptions that the next `apply` brings; nil if they are as for any node.
    var warningOfNextRun: String? { get }
    /// What to test on the first upgraded node; nil if `next` cannot wait for that.
    func trial(of first: String, before next: UpgradePlan.Node) -> FirstTrial?

    func needsConsent(toStop node: UpgradePlan.Node, on snapshot: ClusterSnapshot?) -> Bool
    /// The hold for lack of that consent.
    func pointOfNoReturn(at node: UpgradePlan.Node, on snapshot: ClusterSnapshot) -> DriverOutcome
    /// A sentence that precedes the next command in `status`.
    func circumstance(in snapshot: ClusterSnapshot?) -> String?

    /// How to go on without a node that does not answer.
    func adviceForLostNode(among findings: [DriverFinding], on snapshot: ClusterSnapshot?) -> String?
    func mayRollBack(_ node: UpgradePlan.Node, on snapshot: ClusterSnapshot?) -> Bool
    /// Whether a failure with no node away has been undone, and so is no problem of the cluster.
    var undoesFailures: Bool { get }

    /// The daemons that a restored system must not start.
    var oldStack: String { get }
    /// How the new system's addresses differ; nil if they stay.
    func addressChange(of node: UpgradePlan.Node) -> String?
    /// The lines around the request to reinstall a node, if the driver has a script for that.
    func preparation(of node: UpgradePlan.Node) -> (before: String, after: String)?

    /// Adds the remarks that go with the figures.
    func addNotes(to outcome: inout DriverOutcome)
    /// The interruptions that `--test-failover` would cause, in lines.
    var costOfFailoverTest: [String] { get }
    /// The remedy once all nodes are upgraded; nil if the upgrade needs no `finish`.
    var requestToFinish: String? { get }
    /// What is left to the administrator after the upgrade.
    var remainingTasks: [String] { get }
}
