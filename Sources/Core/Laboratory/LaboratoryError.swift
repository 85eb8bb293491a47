/// A request that the laboratory refuses or cannot carry out. The text gives the cause and, where there is one, the
/// remedy.
public struct LaboratoryError: Error, CustomStringConvertible, Equatable {
    public let description: String

    init(_ description: String) { self.description = description }
}
