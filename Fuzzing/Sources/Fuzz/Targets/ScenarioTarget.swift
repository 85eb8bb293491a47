import Compat

/// The `scenario.txt` of a fixture.
struct ScenarioTarget: FuzzTarget {
    static let seed = """
        before start 1 3 # alone
        0.5 start 2
        1 join 1 a g
        1.5 send 1 a g 40 2 100
        2 partition 1 3
        2 cut 2 1
        3 lose 5
        3 limit 1 1400
        4 heal
        5 end
        """

    func run(_ input: UnsafeRawBufferPointer) {
        let addresses = (1...3).map { ["10.0.0.\($0)", "10.0.1.\($0)"] }
        _ = try? Scenario(text: String(decoding: input, as: UTF8.self), file: "scenario.txt", addresses: addresses)
    }
}
