import ClusterServices
import ClusterTransport
import Configuration
import EngineKit
import Glibc
import LinuxRuntime
import Logging
import TotemWire

/// Runs one member with its line interface, until it is asked to exit.
public struct NodeProcess: LoopParticipant {
    public struct Options: Sendable {
        /// Reports as JSON lines.
        public var asJSON = false
        /// Keep running when the input ends, instead of leaving.
        public var stays = false
        /// Report a ring's messages only in memberships that are quorate by this rule; nil reports all.
        public var filter: QuorumFilter.Rule?

        public init() {}
    }

    private let member: any ClusterMember
    private let output: ReportOutput
    private let options: Options
    private let registry: EventLoop.Registry
    private var input = LineInput()
    private var ending: Instant?
    private var isInterrupted = false

    /// The timeout for a clean leave, after which the process exits anyway.
    private static let leaveLimit = Interval.seconds(10)

    /// Runs the member that `configuration` describes; returns the exit code.
    public static func run(_ configuration: NodeConfiguration, options: Options) throws -> Int32 {
        let logger = Logger(label: "node", factory: LineLogHandler.init)
        for warning in configuration.warnings { logger.warning("\(warning)") }
        if let rule = options.filter { try require(rule, of: configuration) }
        let loop = try EventLoop(handlingSignals: true)
        let output = ReportOutput(descriptor: STDOUT_FILENO, asJSON: options.asJSON)
        let recorder = try configuration.capture.map {
            try PacketRecorder(path: $0, direction: configuration.captureDirection, logger: logger)
        }
        let member: any ClusterMember =
            switch configuration.side {
            case .legacy(let legacy):
                try LegacyMember(
                    configuration,
                    legacy,
                    output: output,
                    registry: loop.registry,
                    recorder: recorder,
                    logger: logger
                )
            case .totem(let totem):
                try TotemMember(
                    configuration,
                    totem,
                    filter: options.filter,
                    output: output,
                    registry: loop.registry,
                    recorder: recorder,
                    logger: logger
                )
            }
        var process = NodeProcess(member: member, output: output, options: options, registry: loop.registry)
        defer { output.finish() }
        try process.begin()
        try loop.run(&process)
        return 0
    }

    /// Refuses a filter that would never open.
    private static func require(_ rule: QuorumFilter.Rule, of configuration: NodeConfiguration)
        throws(ConfigurationError)
    {
        func refusal(_ problem: String, _ remedy: String) -> ConfigurationError {
            ConfigurationError(configuration.place, "--filter \(rule): \(problem)", remedy: remedy)
        }
        guard case .totem(let totem) = configuration.side else {
            throw refusal("a legacy member has no ring", "omit the option")
        }
        switch rule {
        case .quorum where totem.cman == nil && ProcessorConfiguration(configuration, totem).quorum == nil:
            throw refusal("this ring has no quorum provider", "give every member a quorum provider, or cman")
        case .ykd where !totem.usesYKD:
            throw refusal(
                "the members of this ring do not use YKD",
                "use openais-0.80 with vsftype: ykd on every member"
            )
        case .quorum, .ykd: break
        }
    }

    private init(member: any ClusterMember, output: ReportOutput, options: Options, registry: EventLoop.Registry) {
        self.member = member
        self.output = output
        self.options = options
        self.registry = registry
    }

    private mutating func begin() throws(SystemCallError) {
        let now = MonotonicClock.now()
        member.start(at: now)
        let isWatched = registry.watchStandardInput(as: MemberToken.input)
        // A regular file is always ready, and epoll does not support it.
        while !isWatched, !input.isAtEnd { execute(input.read(from: STDIN_FILENO), at: now) }
        if !isWatched { inputEnded(at: now) }
        output.flush()
    }

    public var nextDeadline: Instant? {
        guard let ending else { return member.nextDeadline }
        return min(ending, member.nextDeadline ?? ending)
    }

    public var isFinished: Bool {
        if isInterrupted { return true }
        guard let ending else { return false }
        return member.hasLeft || ending <= MonotonicClock.now()
    }

    public mutating func ready(_ token: EventLoop.Token, at now: Instant) {
        guard token == MemberToken.input else { return member.ready(token, at: now) }
        execute(input.read(from: STDIN_FILENO), at: now)
        if input.isAtEnd {
            registry.forgetStandardInput()
            inputEnded(at: now)
        }
    }

    public mutating func finishTurn(at now: Instant) {
        member.finishTurn(at: now)
        output.flush()
    }

    public mutating func advance(to now: Instant) {
        member.advance(to: now)
        output.flush()
    }

    public mutating func stopRequested(at now: Instant) {
        if ending != nil { isInterrupted = true }
        end(at: now)
    }

    private mutating func inputEnded(at now: Instant) {
        if !options.stays { end(at: now) }
    }

    private mutating func end(at now: Instant) {
        guard ending == nil else { return }
        ending = now + Self.leaveLimit
        member.perform(.leave(removed: false), at: now)
    }

    private mutating func execute(_ lines: [String], at now: Instant) {
        for line in lines {
            do throws(NodeCommand.Fault) {
                guard let command = try NodeCommand.parse(line[...]) else { continue }
                if command == .quit {
                    end(at: now)
                } else {
                    member.perform(command, at: now)
                }
            } catch {
                output.report(NodeReport("error").with("text", error.text))
            }
        }
        for _ in 0..<input.takeDropped() {
            output.report(
                NodeReport("error").with("text", "a command of more than \(LineInput.limit >> 20) MiB was ignored")
            )
        }
    }
}
