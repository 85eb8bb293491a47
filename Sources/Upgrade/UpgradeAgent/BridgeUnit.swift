import BridgeStatusAPI
import Bridging
import CmanTools
import UpgradeDriver

/// The instance of the packaged unit that runs the driver's bridge.
enum BridgeUnit {
    /// The unit adds `spareAddress` again after a reboot.
    static func text(spareAddress: InterfaceAddress?) -> String {
        let preparation = spareAddress.map { "ExecStartPre=/usr/bin/env \($0.command("replace"))\n" } ?? ""
        return EmbeddedFiles.ringbridge_bridge_service
            .replacing(" bridge --config", with: " bridge --driven --config")
            .replacing("%i", with: NodePaths.bridgeInstance)
            .replacing("\nExecStart=", with: "\n\(preparation)ExecStart=")
    }
}

extension BridgeReport {
    init(_ status: StatusDocument) {
        self.init()
        let proxies = status.legacy.proxies + status.totem.proxies
        bridged = Set(proxies.filter { $0.phase == .member }.map(\.id))
        proxied = Set(proxies.filter { $0.phase != .absent }.map(\.id))
        unfenced = Set(status.fencing?.nodes.filter { !$0.isFenced }.map(\.id) ?? [])
        configVersion = status.configVersion.map(Int.init)
        problems = status.problems
        isActive = !status.isOfStandby
        isStandbyReady = status.standby?.canSwapRoles == true
    }
}
