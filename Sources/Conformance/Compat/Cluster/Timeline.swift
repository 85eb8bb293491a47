import FoundationEssentials

/// When the nodes and the steps of a run started, in nanoseconds since 1970, like the frames of its capture.
struct Timeline {
    private var starts: [(node: UInt32, time: Int64, build: String)] = []
    private var steps: [(name: String, time: Int64)] = []

    private static var now: Int64 { Int64(Date().timeIntervalSince1970 * 1e9) }

    var startedNodes: Set<UInt32> { Set(starts.map(\.node)) }

    var currentStep: String { steps.last?.name ?? "" }

    mutating func start(_ node: Int, build: String) { starts.append((UInt32(node), Self.now, build)) }

    mutating func beginStep(_ name: String) { steps.append((name, Self.now)) }

    func build(of node: UInt32, at time: Int64) -> String? { starts.last { $0.node == node && $0.time <= time }?.build }

    func step(at time: Int64) -> String { steps.last { $0.time <= time }?.name ?? "" }
}
