import EngineKit
import TestSupport
import Testing
import TotemWire

@testable import Configuration
@testable import RelayConfiguration

@Suite struct DamagedFileTests {
    /// Lines are dropped, repeated, moved and given extreme values. Reading never traps, and the strict reading fails
    /// exactly if there are faults.
    @Test(arguments: UInt64(1)...20) func survivesDamage(seed: UInt64) {
        var random = RandomSource(seed: seed)
        let values = [
            "", "0", "-1", "2", "65535", "4294967295", "9223372036854775807", "99999999999999999999", "::1", "udp",
            "knet",
        ]
        let extras = [
            "ring1_addr: 10.1.0.1", "linknumber: 1", "ringnumber: 1", "rrp_mode: active", "netmtu: 1400",
            "broadcast: yes",
        ]
        for _ in 0..<25 {
            var lines = CorosyncSection.lines(of: SampleFiles.corosyncConf)
            for _ in 0..<Int.random(in: 1...3, using: &random) {
                let (index, other) = (
                    Int.random(in: lines.indices, using: &random), Int.random(in: lines.indices, using: &random)
                )
                switch Int.random(in: 0..<5, using: &random) {
                case 0: lines[index] = ""
                case 1: lines.insert(lines[other], at: index)
                case 2: lines.insert(extras.randomElement(using: &random) ?? "", at: index)
                default:
                    if let colon = lines[index].firstIndex(of: ":") {
                        lines[index] = "\(lines[index][...colon]) \(values.randomElement(using: &random) ?? "")"
                    }
                }
            }
            let text = lines.joined(separator: "\n")
            let confs = [TotemGeneration.corosync2, .corosync3].compactMap {
                try? CorosyncConf(tolerating: text, file: "c", generation: $0, knownIDs: [:])
            }
            for conf in confs where conf.nodes.allSatisfy(\.hasOwnID) && conf.nodes.count == conf.nodeSections.count {
                #expect(
                    ((try? CorosyncConf(text: text, file: "c", generation: conf.generation)) != nil)
                        == conf.faults.isEmpty,
                    "\(text)"
                )
            }
            guard confs.count == 2, let settings = try? RelayFiles(old: confs[0], new: confs[1]).settings() else {
                continue
            }
            #expect(
                settings.nodes.allSatisfy { !$0.addresses.isEmpty && $0.links.count == settings.newPorts.count },
                "\(text)"
            )
        }
    }
}
