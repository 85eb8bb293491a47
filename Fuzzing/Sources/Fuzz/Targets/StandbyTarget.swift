import BridgeStandby
import EngineKit
import Foundation
import UpgradeModel

/// The heartbeats that a standby reads after authentication, one per line. It hears no node, so none of them may make
/// it fence or start.
struct StandbyTarget: FuzzTarget {
    static let seed = """
        {"seat":"first","stamp":{"session":7,"clock":0},"echo":{"session":1,"clock":0},"term":1,"isPaired":true,\
        "files":0,"state":"noContact","canFence":true,"parcel":{"state":[1],"ageMilliseconds":5},"briefing":\
        {"nodes":[1,{"side":0,"standing":"member"}],"configVersion":1,"ringSequences":[1,8],"isHealthy":true}}
        """

    func run(_ input: UnsafeRawBufferPointer) {
        let rules = StandbyRules(
            seat: .second,
            votes: .init(configured: [1: 1]),
            delay: .zero,
            helloPeriod: .seconds(1)
        )
        var now = Instant.zero
        var machine = StandbyMachine(rules, session: 1, at: now)
        for line in input.split(separator: UInt8(ascii: "\n")) {
            now = now + .seconds(1)
            if let heartbeat = try? JSONDecoder().decode(PairHeartbeat.self, from: Data(line)) {
                machine.receive(heartbeat, at: now)
            }
            let method = machine.advance(to: now)
            precondition(method == nil && !machine.isActive, "\(machine.heartbeat(at: now))")
        }
    }
}
