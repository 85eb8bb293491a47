import CmanTools
import UpgradeModel

/// Something that keeps a gate closed, or has made a step fail.
package struct DriverFinding: Error, Codable, Sendable, Hashable {
    /// The kinds that `ringbridge status` does not have.
    package enum DriverKind: String, Codable, Sendable {
        case unreachable, locked, busy, preflight, link, wire, storage, outage, ban
        case manualStep = "manual-step"
        case hostKey = "host-key"
        case cman, bridge, resource, port
        case nodeLost = "node-lost"
        case twoOwners = "two-owners"
        case stepFailed = "step-failed"
        case filesChanged = "files-changed"
        case notMoved = "not-moved"
        case wrongBoot = "wrong-boot"
        case wrongRelease = "wrong-release"
        case wrongSystem = "wrong-system"
        case notJoined = "not-joined"
        case noOldNode = "no-old-node"
        case notBypassed = "not-bypassed"
        case hookFailed = "hook-failed"
        case hookRunning = "hook-running"
        case ringChanged = "ring-changed"
        case pointOfNoReturn = "point-of-no-return"
    }

    /// One string in JSON.
    package enum Kind: Codable, Sendable, Hashable {
        case driver(DriverKind)
        case cluster(Problem.Kind)

        package init(from decoder: any Decoder) throws {
            self = try (try? DriverKind(from: decoder)).map(Kind.driver) ?? .cluster(Problem.Kind(from: decoder))
        }

        package func encode(to encoder: any Encoder) throws {
            switch self {
            case .driver(let kind): try kind.encode(to: encoder)
            case .cluster(let kind): try kind.encode(to: encoder)
            }
        }
    }

    private enum CodingKeys: CodingKey {
        case kind, node, text, check, waiver
    }

    package var kind: Kind
    /// The node that it is about, or that has seen it.
    package var node: String?
    /// The observation and its remedy.
    package var text: String
    /// The check that has found it.
    package var check: Check?
    /// The waiver of this finding alone.
    package var waiver: Waiver?
    /// For how many seconds it may last; nil for as long as the gate waits.
    var timeout: Double?
    /// The resource or port whose start it waits for. Each has its own `timeout`.
    var starting: String?
    /// The observation alone, if a healthy run has it too for a while. A remedy would then mislead.
    var passingState: String?
    /// How far a replica has caught up.
    var progress: String?
    /// The command that the administrator has to run on the node.
    var command: String?
    /// The service that it concerns, and the lines for that service's block, with the cause first. A line that begins
    /// with spaces is a command.
    var service: String?
    var brief: [String]?
    /// Whether it shows that the update of its node harms a service.
    var callsForRetreat = false

    package init(_ kind: DriverKind, node: String? = nil, _ text: String) {
        self.kind = .driver(kind)
        self.node = node
        self.text = text
    }

    package init(_ problem: Problem, node: String? = nil) {
        kind = .cluster(problem.kind)
        self.node = node
        text = problem.text
    }

    static let earlierStep = DriverFinding(
        .busy,
        "an earlier step is still running: wait for it, or run `ps axf` there to see what it waits for"
    )

    /// For a daemon whose tool has failed, or has not answered in time.
    static func unknown(_ daemon: String, because reason: String) -> DriverFinding {
        let remedy = "check that tool, or raise --query-timeout on a slow node"
        return DriverFinding(Problem(.unknown, "the state of \(daemon) is unknown (\(reason)): \(remedy)"))
    }

    package var sentence: String { "\(node.map { "\($0): " } ?? "")\(text)" }

    /// Whether waiting will end it.
    package var isCatchingUp: Bool { progress != nil }

    package func isOf(_ kind: DriverKind) -> Bool { self.kind == .driver(kind) }

    package func isOf(problem kinds: Problem.Kind...) -> Bool { kinds.contains { kind == .cluster($0) } }

    /// Whether a node or a tool has given no answer.
    var isMissingAnswer: Bool { isOf(.unreachable) || isOf(.hostKey) || isOf(.stepFailed) || isOf(problem: .unknown) }

    /// Whether any switchover shows it.
    var isPartOfTransition: Bool {
        isOf(problem: .pacemakerBusy) || isOf(.notMoved) && (timeout == nil || starting != nil)
    }

    /// The same, for something that waiting does not change.
    var final: DriverFinding { lasting(0) }

    /// The same, but final and with the package, if a missing program is why there is no answer.
    var notingMissingProgram: DriverFinding {
        guard isMissingAnswer || check == .stopKnown, let explained = MissingProgram.explaining(text) else {
            return self
        }
        var finding = self.final
        finding.text = explained
        return finding
    }

    func lasting(_ seconds: Double) -> DriverFinding {
        var finding = self
        finding.timeout = seconds
        return finding
    }

    func about(_ service: String, brief: [String]? = nil) -> DriverFinding {
        var finding = self
        finding.service = service
        finding.brief = brief ?? self.brief
        return finding
    }

    func on(_ node: String) -> DriverFinding {
        var finding = self
        finding.node = node
        return finding
    }
}

extension [DriverFinding] {
    /// Several checks report the same silent node. This keeps one report, with the shortest timeout.
    var distinct: [DriverFinding] {
        var result: [DriverFinding] = []
        var positions: [String: Int] = [:]
        for finding in self {
            if let index = positions[finding.sentence] {
                result[index].timeout = [result[index].timeout, finding.timeout].compactMap(\.self).min()
            } else {
                positions[finding.sentence] = result.count
                result.append(finding)
            }
        }
        return result
    }
}
