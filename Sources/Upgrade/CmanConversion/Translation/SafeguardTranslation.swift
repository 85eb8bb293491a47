/// The settings that cluster.conf does not ask for, but without which one fault would stop a healthy node's services.
/// Both are safe, and needed, only with fencing.
package enum SafeguardTranslation {
    package static let quorumPolicy = "no-quorum-policy"
    /// The id of the nvpair, by which `ringbridge upgrade` tells it from a policy that is meant to stay.
    package static let quorumPolicyID = "freeze-beside-the-bridge"
    package static let delayBase = "pcmk_delay_base"
    package static let delays = [delayBase, "pcmk_delay_max", "delay"]
    package static let delaySeconds = 5

    /// The value of `delayBase` with which `node` wins a fence race.
    package static func delay(protecting node: String) -> String { "\(node):\(delaySeconds)s" }

    /// With a quorum device, only one of two nodes keeps quorum, so there is no fence race.
    static func add(to cib: inout PacemakerConfiguration, hasQuorumDevice: Bool, log: ConversionLog) {
        guard !cib.fenceDevices.isEmpty else { return }
        if cib.isBridged, cib.properties[quorumPolicy] == nil {
            cib.properties[quorumPolicy] = "freeze"
            cib.propertyIDs[quorumPolicy] = quorumPolicyID
            let task =
                "\(quorumPolicy) is freeze, so that services outlast a loss of the bridge; "
                + "after the last node, run `crm_attribute --name \(quorumPolicy) --delete`"
            log.note(.manualStep, nil, task)
        }
        let hasDelay = cib.fenceDevices.contains { $0.parameters.keys.contains(where: delays.contains) }
        guard cib.nodes.count == 2, !hasDelay, !hasQuorumDevice else { return }
        let survivor = cib.nodes[0].name
        for index in cib.fenceDevices.indices {
            cib.fenceDevices[index].parameters[delayBase] = delay(protecting: survivor)
        }
        let change =
            "the fencing of \(survivor) is delayed by \(delaySeconds) s, so that the two nodes do not fence each "
            + "other; that needs Pacemaker 2.1.2"
        log.note(.changed, nil, change)
    }
}
