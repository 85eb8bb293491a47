import CmanNode
import Simulation

/// The virtual time that a transition of a large legacy cluster takes, compared with the protocol's minimum.
enum TransitionBenchmark {
    private static let members = 32

    static func run(_ report: inout Report) {
        for kind in LegacyTransition.Kind.allCases {
            for profile in [CmanConfiguration.Profile.ringbridge, .kernel] {
                let name = "\(kind.rawValue) among \(members) members (\(profile.rawValue))"
                guard let transition = LegacyTransition(kind, members: members, profile: profile) else {
                    report.fail("\(name): no such cluster")
                    continue
                }
                print(
                    "\(name): \(transition.span), the protocol needs \(kind.chain.count) datagrams of \(transition.delay): ratio \(rounded(transition.ratio, 2))"
                )
            }
        }
    }
}
