import Applications
import UpgradeDriver
import UpgradeModel

/// The copies of the model's service. Its attributes in the CIB always look sound, as stale ones can.
package struct ModelReplication {
    package var kind: ApplicationKind
    /// For how many seconds a copy resynchronises after its start.
    package var resyncTime = 0.0
    package var broken: Set<String> = []
    /// The former primaries that wait for the administrator.
    package var locked: Set<String> = []

    /// By node, when its active copy is in sync.
    private var readyAt: [String: Double] = [:]
    private var primary: String?

    package init(_ kind: ApplicationKind) { self.kind = kind }

    /// Returns the harm that the change has done.
    mutating func advance(to now: Double, copies: [String], primary new: String?) -> [String] {
        var harm: [String] = []
        let unready = states(at: now).filter { $0.value != .inSync }.keys
        if let primary, new != primary {
            if let new, unready.contains(new) || readyAt[new] == nil {
                harm.append("\(new) was promoted with stale data")
            }
            if kind.application.mayNeedOperator(service(primary: new)) { locked.insert(primary) }
        }
        for name in readyAt.keys where !copies.contains(name) {
            if unready.contains(where: { $0 != name }) {
                harm.append("\(name) left while another copy was not in sync")
            }
            readyAt[name] = nil
        }
        for name in copies where readyAt[name] == nil {
            if locked.contains(name) { harm.append("the locked copy on \(name) was started") }
            readyAt[name] = primary == nil ? now : now + resyncTime
        }
        primary = new ?? primary
        return harm
    }

    func states(at now: Double) -> [String: SyncState] {
        var states = readyAt.mapValues { $0 <= now ? SyncState.inSync : .catchingUp("\(Int($0 - now)) s left") }
        for name in broken where states[name] != nil { states[name] = .notInSync("it is broken") }
        return states
    }

    /// The primary of Redis or MySQL knows only its own position.
    func answer(to question: ReplicatedService, at now: Double) -> ApplicationAnswer {
        var answer = ApplicationAnswer(states(at: now))
        guard [.redis, .mysql, .mariadb].contains(question.kind), question.goal == nil else { return answer }
        answer.states = answer.states.filter { question.primaries.contains($0.key) }
        answer.position = LogPosition(history: "model", offset: [])
        return answer
    }

    func manualStep(on node: String) -> ManualStep? {
        locked.contains(node) ? ManualStep("it is locked", command: ["unlock", "the database"]) : nil
    }

    func service(primary: String?) -> ReplicatedService {
        var service = ReplicatedService(kind, resource: "database", topLevel: "database")
        service.copies = readyAt.keys.sorted().map { Copy(on: $0, isPrimary: $0 == primary) }
        service.parameters = ["SID": "PRD", "rep_mode": "sync"]
        service.scores = readyAt.mapValues { _ in 10_000 }
        service.attributes = readyAt.mapValues { _ in
            ["database-status": "HS:sync", "database-data-status": "STREAMING|SYNC", "hana_prd_sync_state": "SOK"]
        }
        return service
    }

    func instances(primary: String?) -> [ResourceInstance] {
        readyAt.keys.sorted().map { name in
            var instance = ResourceInstance("database", on: name)
            instance.isClone = true
            instance.isPromoted = name == primary
            return instance
        }
    }
}
