/// How far the fencing of a failed node has come (docs/upgrade/bridge-fencing.md#the-fencing-status).
package enum FencingState: String, Codable, Sendable, CaseIterable {
    case leftToPeers, manual, unobserved, noQuorum, notListening, stillHeard, waiting, running, failed
    case fenced, confirmed
}
