/// What one bridge of a pair is doing (docs/upgrade/standby-bridge.md#the-status-of-the-standby-bridge).
package enum StandbyState: String, Codable, Sendable, CaseIterable {
    case active
    /// It could swap roles now. Unless `StandbyMachine.needsActiveHost`, it could also take over.
    case ready
    /// It is its turn, and it is about to start its proxies.
    case starting
    /// The bridges have not exchanged heartbeats, so it cannot tell a failure from a partition.
    case noContact
    /// The bridges' files list different nodes or ports.
    case differentFiles
    case noQuorum
    /// The active bridge is silent, and the delay is running.
    case waiting
    /// The active bridge is silent, but its proxies are not, or the legacy members still count them.
    case stillHeard
    /// The active bridge is silent, but fencing its host would do more harm than good.
    case spared
    /// The active bridge is silent, and no fence method cuts its host's power.
    case manual
    case fencing
    /// All fence methods have failed, and will be tried again.
    case failed
    case stopped
}
