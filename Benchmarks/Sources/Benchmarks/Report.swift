/// Prints the results, and records whether any exceeds its limit.
struct Report {
    /// The allowed cost of the visitor relative to hand-written code. The actual ratio is 1 to 9. It is 17 or more if
    /// specialisation is lost and each field goes through a witness table.
    static let visitorLimit = 12.0

    private(set) var failures: [String] = []

    mutating func compare(_ name: String, visitor: Measurement, plain: Measurement) {
        let ratio = visitor.nanoseconds / plain.nanoseconds
        print("\(name): visitor \(visitor); by hand \(plain); ratio \(rounded(ratio, 2))")
        if ratio > Self.visitorLimit {
            fail(
                "\(name): the visitor costs \(rounded(ratio, 1)) times the hand-written code: specialisation across modules is lost"
            )
        }
        if visitor.allocations > 0.01 {
            fail("\(name): the visitor allocates")
        }
    }

    func note(_ name: String, _ measurement: Measurement) {
        print("\(name): \(measurement)")
    }

    mutating func fail(_ reason: String) {
        failures.append(reason)
    }
}
