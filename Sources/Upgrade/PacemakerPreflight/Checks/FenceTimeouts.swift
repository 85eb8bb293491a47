import Reporting

/// Before 2.1.6, fence delays count against the fence timeout (fixed by commits cdbfab0858 and a6eef30076 of
/// Pacemaker). A request that times out is repeated, and each one is still carried out when its delay ends, even if the
/// node has rejoined by then.
struct FenceTimeouts {
    let fencing: Fencing

    private static let fixed = PacemakerVersion(2, 1, 6)
    private static let defaultTimeout = 60

    var findings: [Finding] {
        let cib = fencing.upgrade.cib
        guard fencing.disablingOption == nil, cib.runningVersion.map({ $0 < Self.fixed }) ?? true else { return [] }
        let delays = FenceDelays(cib: cib)
        var details = [String]()
        var longest = 0
        for (node, method) in zip(fencing.upgrade.nodes, fencing.methods) {
            for device in method.attempts.filter(\.ability.isPossible).flatMap(\.devices)
            where !device.isWatchdog && !device.isPassive {
                guard var delay = try? delays.delay(of: device, against: node.name),
                    let (name, timeout) = timeout(of: device)
                else {
                    continue
                }
                delay.add((try? delays.priorityDelay()) ?? FenceDelays.Delay())
                guard delay.most >= timeout, delay.most > 0 else { continue }
                longest = max(longest, delay.most)
                let causes = delay.causes.joined(separator: "; ")
                details.append(
                    "\(node.name) is fenced after \(delay.text) (\(causes)), but \(name.rawValue) is \(timeout) s"
                )
            }
        }
        guard !details.isEmpty else { return [] }
        return [
            .warn(
                cib.place,
                """
                a fence delay can outlast the fence timeout, and Pacemaker before \(Self.fixed) may then fence a node \
                again after it has rejoined
                """,
                remedy: "raise that timeout by \(longest) s, or shorten the delays"
            ).listing(details)
        ]
    }

    /// Nil if it is not a plain duration.
    private func timeout(of device: Fencing.Device) -> (name: Attributes.Name, seconds: Int)? {
        let own = device.resource.parameters[.rebootTimeout]
        let properties = fencing.upgrade.cib.properties
        let general: Attributes.Name = properties[.fencingTimeout] == .unset ? .stonithTimeout : .fencingTimeout
        let name = own == .unset ? general : .rebootTimeout
        let setting = own.or(properties[general])
        return setting == .unset
            ? (name, Self.defaultTimeout) : setting.value.flatMap { CIBValue.seconds($0) }.map { (name, $0) }
    }
}
