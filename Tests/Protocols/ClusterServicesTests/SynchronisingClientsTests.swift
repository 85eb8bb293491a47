import ClusterServices
import EngineKit
import Testing
import TotemNode
import TotemWire
import WireFormat

/// Client requests during synchronisation, which lasts as long as a member is silent.
@Suite struct SynchronisingClients {
    private static let group = CPGName("g".utf8) ?? CPGName()

    private static func ring(_ sequence: UInt64) -> TotemRingID {
        var address = TotemIPAddress()
        address.nodeID = 1
        return TotemRingID(representative: 1, sequence: sequence, representativeAddress: address)
    }

    /// Nodes 1 and 2 in a ring with the silent node 3. Processes 11 and 12 of node 1 are in a group.
    private static func ensemble(_ generation: TotemGeneration) -> ServiceEnsemble {
        var ensemble = ServiceEnsemble(
            [1, 2].map { ProcessorConfiguration(nodeID: $0, nodes: [1, 2, 3]) },
            of: generation
        )
        ensemble.enter(ring(4), members: [1, 2])
        ensemble.perform(1) { stack, _ in for pid in [11, 12] as [UInt32] { _ = stack.join(group, pid: pid) } }
        ensemble.settle([1, 2])
        for node in [1, 2] as [UInt32] {
            ensemble.perform(node) { stack, effects in
                let membership = TotemMembership.change(to: ring(8), [1, 2, 3], from: [1, 2], transitional: [1, 2])
                for configuration in membership { stack.receive(configuration, at: .zero, into: &effects) }
            }
        }
        ensemble.settle([1, 2])
        return ensemble
    }

    @Test(arguments: [.openais080, .corosync1, .corosync2, .corosync3] as [TotemGeneration])
    func theEndOfAProcessWaitsBehindWhatItSent(_ generation: TotemGeneration) {
        var ensemble = Self.ensemble(generation)
        func processes() -> [UInt32]? { ensemble.stacks[2]?.processes(in: Self.group).map(\.pid) }
        ensemble.perform(1) { stack, _ in
            withUnsafeBytes(of: UInt8(7)) { stack.send($0, to: Self.group, pid: 11) }
            _ = stack.leave(Self.group, pid: 11, reason: .processDown)
            _ = stack.join(Self.group, pid: 15)
            _ = stack.leave(Self.group, pid: 15, reason: .processDown)
        }
        ensemble.settle([1, 2])
        #expect(ensemble.stacks[1]?.isSynchronised == false)
        #expect(processes() == [11, 12])
        ensemble.enter(Self.ring(12), members: [1, 2])
        #expect(processes() == [12])
        let ofClients: Set<ServiceMessageKind> = [.cpgMulticast, .cpgProcessLeave, .cpgProcessJoin]
        let kinds = ensemble.said.compactMap(\.message.kind).filter(ofClients.contains)
        #expect(kinds.suffix(4) == [.cpgMulticast, .cpgProcessLeave, .cpgProcessJoin, .cpgProcessLeave])
    }
}
