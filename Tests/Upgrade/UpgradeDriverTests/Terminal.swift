import Testing

@testable import ModelClusters
@testable import UpgradeDriver

/// Takes commands as the driver advises them.
protocol Terminal {
    func newDriver(_ configure: (inout Driver.Options) -> Void) throws -> Driver
}

extension Administrator: Terminal {
    func newDriver(_ configure: (inout Driver.Options) -> Void) throws -> Driver { try driver(configure) }
}

extension TwoSidedCluster: Terminal {
    func newDriver(_ configure: (inout Driver.Options) -> Void) -> Driver { driver(configure) }
}

extension Terminal {
    /// `line` has the arguments of `ringbridge upgrade`.
    func type(_ line: String) throws -> DriverOutcome {
        var words = line.split(separator: " ").map(String.init)[...]
        let verb = words.popFirst()
        let directory = words.popFirst()
        try #require(directory == "plan", "\(line)")
        let node = verb == "rollback" && words.first?.hasPrefix("--") == false ? words.popFirst() : nil
        let driver = try newDriver { options in
            options.directory = directory
            while let word = words.popFirst() {
                switch word {
                case "--past-point-of-no-return": options.passesPointOfNoReturn = true
                case "--cancel-rollback": options.cancelsRollback = true
                case "--allow-stop": options.expendable += [words.popFirst() ?? ""]
                case "--limit": options.limit = words.popFirst().flatMap { Int($0) }
                case "--accept":
                    options.accepted.all += [words.popFirst().flatMap(Waiver.init(parsing:))].compactMap(\.self)
                case "--fence", "--confirm-fenced":
                    options.fencedNode = words.popFirst()
                    options.fences = word == "--fence"
                default: Issue.record("\(line) has the unknown argument \(word)")
                }
            }
        }
        if verb == "finish" { return try driver.finish(restarts: false) }
        return try verb == "rollback" ? driver.rollBack(node) : driver.apply()
    }
}

extension DriverOutcome {
    /// The arguments of the first command of the driver that the text has.
    var firstAdvice: String? {
        text.firstRange(of: "`ringbridge upgrade ").map { String(text[$0.upperBound...].prefix { $0 != "`" }) }
    }
}
