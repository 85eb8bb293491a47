/// Every family of simulation runs.
public enum Families {
    public static var all: [any Scenario] {
        RingFamilies.all + LegacyFamilies.all + LegacyFamilies.mixed + LegacyFamilies.historicalOnly + [
            LegacyFamilies.soak
        ]
            + BridgedFamilies.all + RelayedFamilies.all
    }

    /// Their names.
    public static var names: [String] { all.map(\.name) }
}
