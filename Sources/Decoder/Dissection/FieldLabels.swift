import WireFormat

extension FieldFormat {
    /// The labels of the values 0, 1, 2 and so on, for `labelled`.
    static func labels(_ names: StaticString?...) -> @Sendable (UInt64) -> StaticString? {
        { $0 < names.count ? names[Int($0)] : nil }
    }
}
