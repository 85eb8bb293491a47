/// The requirements of docs/protocol/requirements.md that one family of checks can refute. Each is a case of an enum,
/// whose raw value is the id on that page.
protocol CheckedRequirement: RawRepresentable<String>, CaseIterable, Sendable {}

extension CheckedRequirement {
    /// The position in `allCases`. This is the enum's tag, because hashing the id would cost more than most checks.
    @inline(__always)
    var index: Int { withUnsafeBytes(of: self) { Int($0.first ?? 0) } }
}

/// The id of a requirement that has a check, such as `SRP-5.1-1`.
public struct RequirementID: Sendable, Hashable, CustomStringConvertible {
    public let description: String

    /// All requirements that have a check.
    public static let all = CmanRequirement.allCases.map(Self.init) + TotemRequirement.allCases.map(Self.init)

    init(_ requirement: some CheckedRequirement) {
        description = requirement.rawValue
    }
}
