import Configuration

/// Chooses the operations of a primitive. All times are in seconds.
enum OperationTranslation {
    typealias Operation = PacemakerConfiguration.Operation

    // rgmanager waits for ever by default, so these are far above Pacemaker's 20 s.
    static let timeout = 900
    static let monitorTimeout = 120
    /// Pacemaker would check an init script at once, before its daemon has written a pid file. rgmanager waits for a
    /// whole interval (restree.c:1366 in cluster 3), but Pacemaker begins no other recovery during this delay.
    static let scriptDelay = 3

    /// The monitors of the two roles need different intervals.
    static let promotable =
        defaults(for: .fs) + [
            Operation(name: .monitor, interval: 29, timeout: monitorTimeout, isForPromoted: true),
            Operation(name: .promote, timeout: timeout), Operation(name: .demote, timeout: timeout),
            Operation(name: .notify, timeout: monitorTimeout),
        ]

    /// The operations of a resource without settings of its own.
    static func defaults(for type: ResourceType?) -> [Operation] {
        [
            Operation(name: .start, timeout: timeout),
            // rgmanager marks the service as failed, where Pacemaker would fence the node.
            Operation(name: .stop, timeout: timeout, onFail: .block),
            Operation(name: .monitor, interval: monitorInterval(of: type), timeout: monitorTimeout),
        ]
    }

    static func operations(of resource: ResourceTree, isWrapped: Bool, log: ConversionLog) -> [Operation] {
        let enforcement = resource.use.take("__enforce_timeouts")
        let isEnforced = RgmanagerValue.number(enforcement) > 0 || enforcement?.lowercased() == "yes"
        let fencesItself =
            [.fs, .netfs, .lvm].contains(resource.type) && RgmanagerValue.isOn(resource.definition.take("self_fence"))
        return defaults(for: resource.type).map { standard in
            var operation = standard
            // Some old agents restart their application in a status check.
            if isWrapped { operation.timeout = timeout }
            let actions = actions(for: operation.name, of: resource.definition)
            if let timeout = actions.compactMap({ $0.takeSeconds("timeout", log: log) }).max() {
                operation.timeout = isEnforced ? timeout : max(timeout, operation.timeout)
            } else if isEnforced {
                log.note(
                    .behaviour,
                    resource.use.line,
                    "__enforce_timeouts keeps only the timeouts that an <action> sets"
                )
            }
            if operation.name == .monitor {
                // A long interval for a deep check leaves the basic one as it was.
                let keepsBasicCheck = actions.allSatisfy { depth(of: $0) ?? 0 > 0 }
                let basic = keepsBasicCheck ? [monitorInterval(of: resource.type)] : []
                let intervals = actions.compactMap { interval(of: $0, log: log) } + basic
                operation.interval = intervals.min() ?? operation.interval
                // The wrapper's start waits for the daemon itself.
                if resource.type == .script, !isWrapped { operation.startDelay = scriptDelay }
            }
            if operation.name == .stop, fencesItself { operation.onFail = .fence }
            return operation
        }
    }

    /// What the `<action>` elements change in the metadata of a wrapped agent.
    static func wrapperParameters(of element: ConfElement, log: ConversionLog) -> [String: String] {
        var parameters: [String: String] = [:]
        parameters["rgmanager_checks"] = checkIntervals(of: element, log: log)
        for name in [Operation.Name.start, .stop] {
            let timeout = actions(for: name, of: element).compactMap { $0.takeSeconds("timeout", log: log) }.last
            parameters["rgmanager_\(name.rawValue)_timeout"] = timeout.map(String.init)
        }
        return parameters
    }

    private static func checkIntervals(of element: ConfElement, log: ConversionLog) -> String? {
        var settings: [Int?: Int] = [:]
        for action in actions(for: .monitor, of: element) {
            guard let seconds = action.peek("interval").flatMap(RgmanagerValue.seconds) else { continue }
            action.accept("depth")
            let depth = depth(of: action)
            if depth == nil { settings = [:] }
            settings[depth] = seconds
        }
        guard settings.count <= ConversionLimits.checkDepths else {
            let problem = "<\(element.name)> has status checks of more than \(ConversionLimits.checkDepths) depths"
            log.refuse(element.line, problem, remedy: "remove those that its agent does not know")
            return nil
        }
        let words = settings.sorted { $0.key ?? -1 < $1.key ?? -1 }.map { "\($0.map(String.init) ?? "all")=\($1)" }
        return words.isEmpty ? nil : words.joined(separator: " ")
    }

    /// Nil for an action that applies to all depths (`_get_actions_ccs` in rgmanager's reslist.c).
    private static func depth(of action: ConfElement) -> Int? {
        action.peek("depth").flatMap { $0.hasPrefix("*") ? nil : max(RgmanagerValue.number($0), 0) }
    }

    private static func actions(for operation: Operation.Name, of element: ConfElement) -> [ConfElement] {
        let name = operation == .monitor ? "status" : operation.rawValue
        let actions = element.actions[name] ?? []
        for action in actions { action.accept("name") }
        return actions
    }

    private static func interval(of action: ConfElement, log: ConversionLog) -> Int? {
        let seconds = action.takeSeconds("interval", log: log)
        if seconds == nil, action.peek("interval") != nil {
            log.note(
                .behaviour,
                action.line,
                "the resource is monitored, although this <action> turns a status check off"
            )
        }
        return seconds
    }

    /// The shortest interval in the metadata of rgmanager's agent, up to a minute.
    static func monitorInterval(of type: ResourceType?) -> Int {
        switch type {
        case .ip: 20
        case .fs, .script, .vm, .nfsserver: 30
        default: 60
        }
    }
}
