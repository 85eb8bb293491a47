import Configuration
import Reporting

extension UpgradeCheck {
    /// What the hosts must have ready.
    static let hostChecks = [
        UpgradeCheck(subject: "ports") { plan in
            let (old, new) = (plan.old.ring.ports, plan.new.ring.port)
            let taken = Set(old).sorted().map { "\($0)" }.joined(separator: " and ")
            let place = plan.new.settings.interfaces[0]?.values["mcastport"]?.place ?? plan.new.settings.place
            let ports = [new, ClusterPorts.relay(above: new)]
            let remedy = "write mcastport: \(ClusterPorts.free(beside: old)) into the new file's interface section"
            guard ClusterPorts.taken(by: old).isDisjoint(with: ports) else {
                return [
                    .fail(
                        place,
                        "upgraded nodes and the relays need \(ports[0]) and \(ports[1]), and old nodes have \(taken)",
                        remedy: remedy
                    )
                ]
            }
            guard ports.allSatisfy(ClusterPorts.open.contains) else {
                let open = "\(ClusterPorts.open.lowerBound) to \(ClusterPorts.open.upperBound)"
                return [
                    .warn(
                        place,
                        "firewalls usually open \(open) for corosync, not \(ports[0]) and \(ports[1])",
                        remedy: "\(remedy), or open both ports between all nodes"
                    )
                ]
            }
            return [.ok("\(taken) for old nodes, \(ports[0]) for upgraded ones, \(ports[1]) for the relay")]
        },
        UpgradeCheck(subject: "keys") { plan in
            var keys = [plan.old.key, plan.new.key].compactMap { $0 }
            if keys.count == 2, keys[0] == keys[1] { keys.removeLast() }
            var results = keys.map { result($0, isInUse: $0 == plan.old.key) }
            if plan.new.key == nil, plan.new.settings.transport == "knet" {
                results.append(
                    .warn(
                        plan.new.settings.place,
                        "upgraded nodes would take the packets of any stranger",
                        remedy: "write crypto_cipher: aes256 and crypto_hash: sha256"
                    )
                )
            }
            return results.isEmpty ? [.ok("none: neither side encrypts")] : results
        },
    ]

    /// What is to be said of a key file. One that old nodes have in use must stay what it is.
    private static func result(_ key: KeyFile, isInUse: Bool) -> Finding {
        let place = ConfigurationPlace(file: key.path)
        let source =
            isInUse ? "copy it from a node where corosync runs" : "make one with `corosync-keygen -k \(key.path)`, and copy it to all nodes"
        guard let size = key.size else {
            return .fail(place, "no such key file here", remedy: source)
        }
        guard KeyFile.sizes.contains(size) else {
            let sizes = "\(KeyFile.sizes.lowerBound) to \(KeyFile.sizes.upperBound)"
            return .fail(place, "has \(size) bytes; corosync takes \(sizes)", remedy: source)
        }
        guard key.mode & 0o077 == 0 else {
            let mode = String(key.mode, radix: 8)
            return .fail(place, "has the permissions 0\(mode): others may get at the key", remedy: "run chmod 0400 on it, on all nodes")
        }
        return .ok("\(key.path) has \(size) bytes and is its owner's alone")
    }
}
