import BridgeStatusAPI
import Bridging
import CmanNode
import Simulation

@testable import BridgeProgram

extension BridgedScenario {
    /// The same runs, in which the verdict of `ringbridge status` is checked too. Of the observations of the
    /// bridge's process, the verdict has only the HELLOs and `RingDoubts`. The others only add problems.
    var checkingHealth: BridgedScenario {
        var scenario = self
        let nodes = (1...UInt32(legacy + totem)).map {
            StatusDocument.Node(
                id: $0,
                name: "node\($0)",
                votes: 1,
                legacyAddress: "",
                totemAddress: "",
                standing: .down,
                ringName: "node\($0)"
            )
        }
        scenario.healthVerdict = { seen in
            let status = seen.status
            let document = StatusDocument(
                cluster: "alpha",
                processID: 1,
                started: 0,
                time: 0,
                clock: 0,
                isStopping: status.isStopping,
                isConverged: status.isConverged,
                doubleIdentities: status.doubleIdentities,
                nodes: nodes,
                legacy: StatusDocument.Side(.legacy, status, [:], 0),
                totem: StatusDocument.Side(.totem, status, [:], 0),
                sockets: StatusDocument.Sockets(received: 0, sent: 0, sendFailures: 0, truncated: 0, handedOver: 0),
                problems: [],
                nextStep: ""
            )
            var circumstances = UpgradeCircumstances()
            circumstances.ring = seen.ring
            for member in document.legacy.natives {
                guard let (hello, age) = seen.hellos[member.id] else { continue }
                if age <= Sightings.memory(under: seen.timers) {
                    circumstances.legacyViews[member.id] = Sightings.View(hello)
                }
                circumstances.noteSilence(age, of: member.id, helloPeriod: seen.timers.hello)
            }
            return UpgradeAdvice(document, circumstances).problems.isEmpty
        }
        return scenario
    }
}
