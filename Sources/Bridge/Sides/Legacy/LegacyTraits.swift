import Bridging
import CmanNode
import EngineKit

/// The traits of the legacy protocol.
extension LegacySide {
    var traits: SideTraits {
        SideTraits(
            proxiesFormAlone: false,
            readmission: configuration.legacy.timers.duplicateJoin + .seconds(1),
            sendWindow: 2,
            largestPayload: BridgeEngine.largestPayload,
            unsafePayloads: configuration.legacy.allowsUnsafeSizes ? nil : CmanNode.unsafePayloads,
            abilities: [.barriers, .configurationVersion],
            needsListeningProxy: true
        )
    }
}
