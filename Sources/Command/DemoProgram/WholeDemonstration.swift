import DemoCluster

extension Demonstration {
    /// What `ringbridge demo` shows after the bridge.
    package func showRelayAndDriver() throws {
        try upgradeThroughRelay()
        try moveFromCman()
        try upgradeByPlan()
    }
}
