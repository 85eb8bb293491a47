/// A generation of the kernel DLM's line protocol over TCP (docs/protocol/cman-services.md#kernel-dlm).
public enum DLMGeneration: UInt8, CaseIterable, Hashable, Sendable, Comparable {
    /// Before 2005-03-29: a header of 12 bytes without a version.
    case unversioned
    /// The same with a version in front, 16 bytes.
    case first
    /// The next generation: a header of another layout, with the sender's node id.
    case second
    /// Every kernel since 2.6.21 (2007): the same header, with other messages after it. Versions 3.0, 3.1 and 3.2
    /// differ in what they add.
    case third

    @inlinable
    public static func < (left: DLMGeneration, right: DLMGeneration) -> Bool { left.rawValue < right.rawValue }

    /// The TCP port of all of them unless another was configured.
    public static let usualPort: UInt16 = 21064

    /// Its name in listings.
    public var name: StaticString {
        switch self {
        case .unversioned: "dlm-0"
        case .first: "dlm-1"
        case .second: "dlm-2"
        case .third: "dlm-3"
        }
    }

    /// The version at the start of each header; nil if there is none. For the third generation this is the lowest
    /// version, and only the upper half is constant.
    public var version: UInt32? {
        switch self {
        case .unversioned: nil
        case .first: 0x0001_0001
        case .second: 0x0002_0001
        case .third: 0x0003_0000
        }
    }

    /// The size of the header in bytes.
    public var headerSize: Int { self == .unversioned ? 12 : 16 }
}
