/// One event in Pacemaker. After each, all nodes that run it must agree on the DC, the members and the CIB.
package enum PacemakerStep: Sendable, Hashable, CustomStringConvertible {
    case start([Int])
    /// Pacemaker starts under a DC that may be too new for it.
    case rejoin(Int)
    /// Pacemaker shuts down cleanly, and corosync keeps running.
    case stop(Int)
    case stopDC
    case changeCIB(on: Int)
    /// A node sets a transient attribute of its own.
    case setAttribute(on: Int)
    case move(to: Int, by: Int)
    /// Node 3 asks for the fencing, and only the node `by` has the device.
    case fence(Int, by: Int)

    package var description: String {
        switch self {
        case .start(let nodes): "start Pacemaker on \(nodes)"
        case .rejoin(let node): "start Pacemaker on node \(node) under a DC of the other build"
        case .stop(let node): "stop Pacemaker on node \(node)"
        case .stopDC: "stop Pacemaker on the DC"
        case .changeCIB(let node): "change the CIB on node \(node)"
        case .setAttribute(let node): "set an attribute on node \(node)"
        case .move(let target, let node): "move the resource to node \(target) with crm_resource on node \(node)"
        case .fence(let target, let executor): "fence node \(target) through node \(executor)"
        }
    }
}

/// The steps of the cases with Pacemaker, for three nodes of which 1 and 3 run the same build.
struct PacemakerScript {
    static let thirdNode = 3

    /// Node 1 or 2, whichever has the older Pacemaker. As in a rolling upgrade, it provides the CIB.
    let firstDC: Int

    private var newcomer: Int { firstDC == 1 ? 2 : 1 }

    private func afterStart(_ steps: [PacemakerStep]) -> [ClusterStep] {
        ([.start([firstDC]), .start([newcomer, Self.thirdNode])] + steps).map(ClusterStep.pacemaker)
    }

    var joins: [ClusterStep] {
        let older = firstDC == 1 ? [1, Self.thirdNode] : [2]
        return afterStart(older.map(PacemakerStep.stop) + [.rejoin(firstDC)])
    }

    var changes: [ClusterStep] {
        afterStart([
            .changeCIB(on: newcomer), .changeCIB(on: firstDC), .setAttribute(on: newcomer), .setAttribute(on: firstDC),
            .move(to: Self.thirdNode, by: firstDC), .move(to: newcomer, by: firstDC), .move(to: firstDC, by: newcomer),
            .stopDC,
        ])
    }

    /// The older node goes last, because it may be unable to return. Each victim runs the resource.
    var fencing: [ClusterStep] {
        let rest: [PacemakerStep] = [
            .start([newcomer]), .move(to: firstDC, by: newcomer), .fence(firstDC, by: newcomer),
        ]
        return afterStart([.move(to: newcomer, by: firstDC), .fence(newcomer, by: firstDC)]) + [.start(newcomer)]
            + rest.map(ClusterStep.pacemaker)
    }
}
