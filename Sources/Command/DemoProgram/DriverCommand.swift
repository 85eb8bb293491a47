import UpgradeDriver

/// The commands of `ringbridge upgrade` that take a cluster through its plan.
enum DriverCommand: String {
    case apply
    case applyPastPointOfNoReturn = "apply --past-point-of-no-return"
    case finish

    var title: String { "ringbridge upgrade \(rawValue)" }

    var passesPointOfNoReturn: Bool { self == .applyPastPointOfNoReturn }

    func run(_ driver: Driver) throws -> DriverOutcome {
        try self == .finish ? driver.finish(restarts: false) : driver.apply()
    }
}
