/// The largest input that is converted.
enum ConversionLimits {
    /// All written files together.
    static let outputBytes = 32 << 20
    static let nodes = 64
    static let elements = 20_000
    static let depth = 64
    static let attributeBytes = 4096
    static let services = 2000
    static let resourcesPerService = 500
    static let clones = 200
    static let checkDepths = 20
    static let devicesPerMethod = 16
    /// Pacemaker's limit.
    static let fencingLevels = 9
}
