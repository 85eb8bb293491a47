import Configuration
import Reporting

extension UpgradeCheck {
    /// What the two files must have in common, so that their nodes can be one ring.
    static let ringChecks = [
        UpgradeCheck(subject: "old ring") { plan in
            let reasons = RelayLimits.reasons(against: plan.old.settings) + plan.old.reasons
            return reasons.isEmpty ? [.ok("can be upgraded node by node")] : reasons.map(\.finding)
        },
        UpgradeCheck(subject: "new ring") { plan in
            let reasons = RelayLimits.reasons(against: plan.new.settings) + plan.new.reasons
            return reasons.isEmpty ? [.ok("over \(plan.new.settings.transport)")] : reasons.map(\.finding)
        },
        UpgradeCheck(subject: "nodes", run: NodeComparison.results),
        UpgradeCheck(subject: "token") { plan in
            compare(
                plan,
                "token",
                \.token,
                unit: " ms",
                remedy: "write token: \(plan.old.ring.token) and token_coefficient: 0 into the new file"
            )
        },
        UpgradeCheck(subject: "consensus") { plan in
            // Where the new file does not give it, it follows the token, of which all is said.
            guard plan.old.ring.token == plan.new.ring.token || plan.new.settings["totem.consensus"] != nil else { return [] }
            return compare(
                plan,
                "consensus",
                \.consensus,
                unit: " ms",
                remedy: "write consensus: \(plan.old.ring.consensus) into the new file"
            )
        },
        UpgradeCheck(subject: "config_version") { plan in
            compare(
                plan,
                "config_version",
                { Int(clamping: $0.configVersion) },
                remedy: "write config_version: \(plan.old.ring.configVersion) into the new file: a node that joins with a lower one exits"
            )
        },
        UpgradeCheck(subject: "netmtu", run: packetSize),
    ]

    private static func packetSize(_ plan: UpgradePlan) -> [Finding] {
        let place = plan.new.settings["totem.netmtu"]?.place ?? plan.new.settings.place
        let size = plan.new.ring.networkMTU ?? PacketSizes.standard(of: plan.new.settings.transport)
        let limit = PacketSizes.unfragmented(beside: plan.old.settings, plan.old.ring)
        guard size > limit else { return [.ok("with \(size), no packet is larger than those of the old nodes")] }
        let remedy = "write netmtu: \(limit) into the new file until all nodes are upgraded"
        guard size > PacketSizes.largest else {
            let finding = "with \(size), packets can need IP fragments, and a network that drops fragments stalls the ring"
            return [.warn(place, finding, remedy: remedy)]
        }
        let finding = "\(size) bytes: once such a packet is lost, an old node never gets it, and the ring stalls"
        return [.fail(place, finding, remedy: remedy)]
    }

    /// Compares a number of both rings.
    private static func compare(
        _ plan: UpgradePlan,
        _ key: String,
        _ number: (RingSettings) -> Int,
        unit: String = "",
        remedy: String
    ) -> [Finding] {
        let (old, new) = (number(plan.old.ring), number(plan.new.ring))
        guard old != new else { return [.ok("\(old)\(unit) on both sides")] }
        let place = plan.new.settings["totem.\(key)"]?.place ?? plan.new.settings.place
        return [.fail(place, "\(new)\(unit) in force instead of \(old)\(unit)", remedy: remedy)]
    }
}
