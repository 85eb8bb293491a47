import Configuration
import Reporting

extension UpgradeCheck {
    /// Whether the relay starts with the two files. It reads them by itself and has the last word.
    static let relayChecks = [
        UpgradeCheck(subject: "relay") { plan in
            guard let refusal = plan.relayRefusal else { return [.ok("starts with these files")] }
            // What the checks above have found is what it refuses, too.
            let isTold = (ringChecks + hostChecks).contains { $0.run(plan).contains { $0.severity == .critical } }
            return isTold ? [] : [refusal.finding]
        }
    ]
}
