import BridgeConfiguration
import BridgeStandby
import Configuration
import Reporting

/// Checks where the bridge and its standby run, without sending a packet.
package struct HostChecks {
    private let settings: BridgeSettings
    private let local: LocalHost

    package init(_ settings: BridgeSettings) {
        self.settings = settings
        local = LocalHost(settings)
    }

    /// The name of the node that carries the bridge first; nil for a separate host.
    package var firstNode: String? {
        guard let first = settings.standby?.first else { return local.node?.name }
        return first.node == nil ? nil : first.name
    }

    package var findings: [Finding] { transport.map { $0.about("bridge host") } + standby.map { $0.about("standby") } }

    /// Neither corosync nor the proxies loop their multicasts back.
    var transport: [Finding] {
        let isOnNode = (local.node?.id ?? settings.standby?.first.node ?? settings.standby?.second.node) != nil
        guard isOnNode, settings.corosyncConf.multicast != nil else { return [] }
        return [
            .fail(
                settings.corosyncConf.place,
                "with multicast, a node does not hear the proxies on its own host",
                remedy: "use knet or udpu, or run the bridge on a separate host"
            )
        ]
    }

    private var standby: [Finding] {
        guard let pair = settings.standby else {
            let remedy = "add a standby section (\(Documentation.path("docs/upgrade/standby-bridge.md")))"
            return [.note(nil, "none; if the bridge's host fails, the cluster is partitioned", remedy: remedy)]
        }
        let plan = FencePlan(settings)
        var findings = [pair.first, pair.second].filter { plan.powerMethods(of: $0, settings.fencing).isEmpty }.map {
            Finding.warn(
                settings.place,
                "no fence method cuts the power of \($0.name), so a takeover from it needs your confirmation",
                remedy: $0.node == nil
                    ? "use its name from cluster.conf, or for a separate host set fencing.method to hook"
                    : "enable the bridge's fencing, with a power switch or a management controller"
            )
        }
        guard local.seat != nil || local.node != nil else {
            let summary = "the two bridges' key and addresses are not checked, because this host has neither address"
            let finding = Finding.note(
                nil,
                summary,
                remedy: "repeat the check on \(pair.first.name) once it is upgraded"
            )
            return findings + [finding.omitting(.unchecked("the standby's key and addresses"))]
        }
        do {
            _ = try local.seat(in: pair, at: settings.place)
            _ = try PairCodec(pair, of: settings)
            findings.append(.ok("the bridge starts on \(pair.first.name), and its standby on \(pair.second.name)"))
        } catch {
            findings.append(Finding(.critical, about: "", at: nil, "\(error)"))
        }
        return findings
    }
}
