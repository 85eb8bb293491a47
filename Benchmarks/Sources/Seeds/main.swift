import Glibc
import Simulation

// usage: Seeds FAMILY FIRST COUNT [CAPTURE] [--brief | --trace]
//
// Runs COUNT seeds of FAMILY ("all" for every family), starting at FIRST, and prints each failure with the shortest
// script that reproduces it. --brief prints only the violations of the whole run, and how often the originals showed a
// tolerated defect. --trace adds the events that the engines reported. The datagrams of the first seed are written to
// CAPTURE.

let showsTrace = CommandLine.arguments.contains("--trace")
let isBrief = showsTrace || CommandLine.arguments.contains("--brief")
let arguments = CommandLine.arguments.filter { !["--brief", "--trace"].contains($0) }
guard arguments.count >= 4, let first = UInt64(arguments[2]), let count = UInt64(arguments[3]) else {
    print(
        "usage: \(arguments[0]) FAMILY FIRST COUNT [CAPTURE] [--brief | --trace]; families: \(Families.names.joined(separator: " "))"
    )
    exit(2)
}

var failures = 0
for scenario in Families.all where arguments[1] == "all" || scenario.name == arguments[1] {
    if arguments.count > 4 { _ = try scenario.capture(seed: first, path: arguments[4]) }
    var deliveries = 0
    var exceptions: [HistoricalException: [UInt64]] = [:]
    let time = ContinuousClock().measure {
        for seed in first..<first + count {
            if isBrief {
                let result = scenario.run(seed: seed)
                deliveries += result.deliveries
                for exception in result.exceptions { exceptions[exception, default: []].append(seed) }
                if let loss = result.kernelLoss { print("\(scenario.name) \(seed): \(loss)") }
                guard !result.violations.isEmpty else { continue }
                failures += 1
                print("\(scenario.name) \(seed): \(result.violations.map(\.description).joined(separator: "; "))")
                if showsTrace { print(result.trace.joined(separator: "\n")) }
            } else if let failure = scenario.failure(seed: seed, attempts: 300, deliveries: &deliveries) {
                failures += 1
                print(failure)
            }
        }
    }
    for exception in HistoricalException.allCases {
        guard let seeds = exceptions[exception] else { continue }
        print("\(scenario.name): \(exception) in \(seeds.count) seeds, first \(seeds.prefix(5))")
    }
    print("\(scenario.name): \(count) seeds, \(deliveries) datagrams, \(time)")
}
exit(failures == 0 ? 0 : 1)
