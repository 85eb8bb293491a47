import BridgeConfiguration
import Configuration

/// The steps to perform on a node that is upgraded.
enum MoveInstructions {
    /// From cman to corosync, with a bridge between them (docs/upgrade/cman-to-corosync.md#the-upgrade-step-by-step).
    static func fromCman(_ node: UInt32, legacyAddress: String, totemAddress: String, _ settings: BridgeSettings)
        -> [String]
    {
        func add(_ address: String, to interface: String?) -> String {
            let name = interface ?? "INTERFACE"
            return "`ip addr add \(address)/PREFIX dev \(name)`, `arping -U -c 3 -I \(name) \(address)`"
        }
        let second = settings.secondAddresses[node].map { ", " + add("\($0)", to: settings.secondInterface) } ?? ""
        return [
            """
            move or hand over the node's services, then `fence_tool leave`, and `cman_tool leave` until it succeeds; \
            never `leave force`, which gets the node fenced
            """,
            "`ip addr del \(legacyAddress)/PREFIX dev \(settings.legacyInterface ?? "INTERFACE")`; "
                + "wait until `ringbridge status` shows no proxy for it",
            "\(add(totemAddress, to: settings.totemInterface))\(second); make the change persistent across reboots",
            settings.totemClusterConf == nil
                ? "`systemctl start corosync`; then change the CIB and start Pacemaker in the order that "
                    + "`ringbridge status` gave under `with Pacemaker`"
                : "`service cman start`",
            "continue when `ringbridge status` reports `healthy` on the bridge's host",
        ]
    }

    /// From corosync 2 to corosync 3 with a relay, in a cluster of `count` nodes
    /// (docs/upgrade/manual-upgrade.md#upgrade-the-first-node).
    static func besideRelay(_ node: String, address: String, count: Int) -> [String] {
        [
            "`crm node standby` or `pcs node standby`, until no resource runs here",
            "`systemctl stop pacemaker`, `systemctl stop corosync`, `systemctl mask corosync pacemaker`",
            "upgrade the system; it keeps the name \(node) and the address \(address)",
            "install Ringbridge, and put both corosync.conf and the key into /etc/corosync",
            """
            copy each drop-in from /usr/share/ringbridge into /etc/systemd/system/UNIT.service.d, for corosync, \
            pacemaker and dlm
            """,
            "`systemctl unmask corosync pacemaker`, `systemctl disable corosync pacemaker`, `systemctl daemon-reload`",
            """
            `systemctl start corosync`, which starts the relay and the guard; \
            `corosync-quorumtool` lists all \(count) nodes
            """,
            """
            `systemctl start pacemaker`, whose drop-in sets the CIB aside, \
            then `crm node online` or `pcs node unstandby`
            """,
            "continue when `ringbridge status` exits with 0 and names the next node",
        ]
    }
}
