import LinuxRuntime
import RelayProgram
import StatusAPI

/// What a running bridge or relay answers when it is asked for its status.
public enum ProgramStatus: Sendable {
    case bridge(StatusDocument)
    case relay(RelayStatus)

    /// The status of the program at the Unix socket `path`; throws when none answers, or not with a status.
    public static func ask(_ path: String) throws -> ProgramStatus {
        do {
            let answer = try StatusClient.answer(at: path)
            if let status = RelayStatusClient.read(answer, guardAction: .recorded(beside: path)) { return .relay(status) }
            return .bridge(try StatusClient.document(in: answer, of: path))
        } catch {
            throw NoAnswer(at: path, cause: "no answer at \(path)") ?? error
        }
    }

    /// The status as lines for people. Its tables fit into `width` columns if they can.
    public func text(width: Int = .max) -> String {
        switch self {
        case .bridge(let status): StatusClient.text(status, width: width)
        case .relay(let status): RelayStatusClient.text(status)
        }
    }

    /// The status as one JSON object, with a line's end.
    public var json: String {
        get throws {
            switch self {
            case .bridge(let status): try StatusClient.json(status)
            case .relay(let status): try RelayStatusClient.json(status)
            }
        }
    }

    /// What needs attention; empty when all is well.
    public var problems: [String] {
        switch self {
        case .bridge(let status): status.problems
        case .relay(let status): status.problems
        }
    }

    /// What the operator may do next.
    var nextStep: String {
        switch self {
        case .bridge(let status): status.nextStep
        case .relay(let status): status.nextStep
        }
    }

    /// What happened last, from the oldest to the newest.
    public var events: [StatusEvent] {
        switch self {
        case .bridge(let status): status.events ?? []
        case .relay(let status): status.events ?? []
        }
    }

    /// The process that answered.
    var processID: Int32 {
        switch self {
        case .bridge(let status): status.processID
        case .relay(let status): status.processID
        }
    }

    /// When that process began, in seconds since 1970.
    var started: Double {
        switch self {
        case .bridge(let status): status.started
        case .relay(let status): status.started
        }
    }

    /// How old it is at present, in seconds; and whether the program still works, as far as that tells.
    var age: (seconds: Double, isFresh: Bool) {
        switch self {
        case .bridge(let status):
            let age = status.age(at: WallClock.now(), clock: MonotonicClock.now())
            return (age, age <= StatusDocument.ageLimit)
        case .relay(let status):
            let age = status.age(at: WallClock.now())
            return (age, age <= RelayStatus.ageLimit)
        }
    }
}
