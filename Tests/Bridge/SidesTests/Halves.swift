import CmanNode
import EngineKit
import Sides
import Testing
import TotemNode
import TotemWire

/// Kernels 1 and 2, and ring nodes 3 and 4, so that neither side has quorum without the proxies.
final class Halves {
    let lab: Lab
    private var sent: [UInt32: UInt32] = [:]
    private var before: [Int?] = []

    init(_ generation: TotemGeneration = .corosync3, resumes: Bool = true) {
        lab = Lab(nodes: [1, 2, 3, 4], isUDPU: false, generation: generation)
        lab.configuration.totem.timers.sequenceUnchanged = 2
        if resumes { lab.keepResumeState() }
        for id: UInt32 in 1...2 { lab.startLegacy(id) }
        lab.run(for: .seconds(70))
        for id: UInt32 in 3...4 { lab.startTotem(id) }
        lab.startBridge()
        expectAgreement(on: lab.nodes)
        stream(for: .seconds(2))
        before = disturbances
    }

    private var disturbances: [Int?] {
        [lab.node(1).map { Int($0.generation) }, lab.legacy[1]?.quorumLosses, lab.totem[3]?.quorumLosses]
    }

    /// Whether there has been neither a transition nor a loss of quorum.
    var isUndisturbed: Bool { disturbances == before }

    func expectAgreement(on nodes: [UInt32]) {
        #expect(lab.run(atMost: .seconds(120)) { $0.agree(on: nodes) }, "\(lab.description)")
    }

    /// Nodes 1 and 3 broadcast four times a second.
    func stream(for time: Interval, fromKernel: Bool = true) {
        let end = lab.now + time
        while lab.now < end {
            if fromKernel { lab.sendFromLegacy(1, numbers: nextNumber(of: 1)) }
            lab.sendFromTotem(3, numbers: nextNumber(of: 3))
            lab.run(for: .milliseconds(250))
        }
    }

    private func nextNumber(of sender: UInt32) -> ClosedRange<UInt32> {
        let number = sent[sender, default: 0] + 1
        sent[sender] = number
        return number...number
    }

    func restart(during body: () -> Void) {
        lab.killBridge()
        body()
        lab.startBridge(seed: UInt64(lab.now.nanoseconds))
    }

    /// Whether every message of both streams has arrived exactly once.
    var areStreamsWhole: Bool {
        [(1, 3), (1, 4), (3, 1), (3, 2)].allSatisfy { (sender: UInt32, receiver: UInt32) in
            lab.received(by: receiver, from: sender).map(\.number).elementsEqual(1...sent[sender, default: 1])
        }
    }

    /// Both streams have recovered, without a duplicate or a hole that was not announced.
    func expectStreams() throws {
        for (sender, program) in [(UInt32(1), try #require(lab.totem[4])), (3, try #require(lab.legacy[2]))] {
            let stream = program.inbox.enumerated().filter { $0.element.source == sender }
            #expect(stream.last?.element.number == sent[sender], "\(lab.description)")
            for (last, next) in zip(stream, stream.dropFirst()) where last.element.number + 1 != next.element.number {
                #expect(last.element.number < next.element.number)
                #expect((last.offset + 1...next.offset).contains { program.notices[$0]?.contains(sender) == true })
            }
        }
    }
}
