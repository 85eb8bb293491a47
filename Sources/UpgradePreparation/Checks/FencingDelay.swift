import Configuration
import Reporting

/// Which of two nodes wins when both fence each other: the one whose killer waits longer (`pcmk_delay_base`).
enum FencingDelay {
    /// Looks whether the node that is upgraded last, and has the old system longer, would win.
    static func result(_ cib: PacemakerCIB, first: CorosyncConf.Node, last: CorosyncConf.Node) -> Finding {
        guard let firstName = first.givenName, let lastName = last.givenName,
            let killer = cib.device(against: lastName), let other = cib.device(against: firstName)
        else {
            return .warn(
                cib.place,
                "which device fences which node is not written there (pcmk_host_list)",
                remedy:
                    "see that the device that fences \(last.name) has pcmk_delay_base=5s, and the other one none: the old node must win."
            )
        }
        guard killer.id != other.id || cib.hasDelaysOfNodes else {
            return .warn(
                killer.place,
                "\(killer.id) fences both nodes, and Pacemaker \(cib.version ?? "") knows one delay for each device",
                remedy: "make a device of its own for each node, with pcmk_delay_base=5s on that of \(lastName): the old node must win"
            )
        }
        let wait = seconds(killer, against: lastName)
        if wait > seconds(other, against: firstName) { return .ok("\(killer.id) waits \(wait) s, so that \(lastName) wins") }
        return .warn(
            killer.place,
            "\(killer.id), which fences \(lastName), does not wait longer than \(other.id), which fences \(firstName)",
            remedy:
                "set pcmk_delay_base of \(killer.id) to \(killer.id == other.id ? "\"\(lastName):5s\"" : "5s"), and none on the other one, "
                + "so that the old node wins: `pcs stonith update` or `crm resource param` does it"
        )
    }

    /// `pcmk_delay_base`, which is one time or, since Pacemaker 2.1.2, one for each node: `node1:0s;node2:5s`.
    static func seconds(_ device: PacemakerCIB.FencingDevice, against node: String) -> Int {
        let text = device.parameters["pcmk_delay_base"] ?? ""
        guard text.contains(":") else { return seconds(text[...]) }
        for part in text.split(whereSeparator: { "; \t".contains($0) }) where part.hasPrefix("\(node):") {
            return seconds(part.dropFirst(node.count + 1))
        }
        return 0
    }

    /// A time as Pacemaker writes it: seconds, unless a unit follows.
    private static func seconds(_ text: Substring) -> Int {
        let number = Int(text.prefix { $0.isNumber }) ?? 0
        switch text.drop(while: \.isNumber).trimmingPrefix(while: { $0 == " " }).lowercased() {
        case "ms", "msec": return number / 1000
        case "us", "usec": return number / 1_000_000
        case "m", "min": return number * 60
        case "h", "hr": return number * 3600
        default: return number
        }
    }
}

extension PacemakerCIB {
    /// Whether `pcmk_delay_base` may differ by node, which it may since Pacemaker 2.1.2.
    fileprivate var hasDelaysOfNodes: Bool {
        guard let running = version.flatMap({ PacemakerVersion($0) }), let first = PacemakerVersion("2.1.2") else { return true }
        return running >= first
    }

    /// The device that fences `node`; nil where no device says so.
    fileprivate func device(against node: String) -> FencingDevice? {
        workingFencingDevices.first { device in
            let list = (device.parameters["pcmk_host_list"] ?? "").split { ", ;\t".contains($0) }
            let map = (device.parameters["pcmk_host_map"] ?? "").split { "; \t".contains($0) }
            return list.contains { $0 == node } || map.contains { $0.hasPrefix("\(node):") || $0.hasPrefix("\(node)=") }
        }
    }
}
