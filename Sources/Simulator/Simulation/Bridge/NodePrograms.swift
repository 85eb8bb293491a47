import ClusterServices
import CmanNode

/// Programs that a test runs on the nodes of a `BridgedCluster`. They get the nodes' events instead of its checks.
protocol NodePrograms: AnyObject {
    func observe(_ event: CmanEvent, in effects: borrowing CmanEffects, on node: Int)
    func observe(_ event: ProcessorEvent, in effects: borrowing ProcessorEffects, on node: Int)
}
