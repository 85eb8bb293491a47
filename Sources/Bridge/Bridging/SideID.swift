/// One of the two sides of a bridge. The core treats both alike; `SideTraits` describes their protocols.
public enum SideID: UInt8, Sendable, Hashable, CaseIterable {
    /// The cluster that is being upgraded.
    case legacy
    /// The cluster that it becomes.
    case totem

    /// The side across the bridge.
    public var other: SideID { self == .legacy ? .totem : .legacy }

    /// The side's name in bridge.yaml, the status and messages.
    public var name: String {
        switch self {
        case .legacy: "legacy"
        case .totem: "totem"
        }
    }
}

/// A value for each side.
public struct PerSide<Value> {
    /// The legacy side's.
    public var legacy: Value
    /// The Totem side's.
    public var totem: Value

    public init(legacy: Value, totem: Value) {
        self.legacy = legacy
        self.totem = totem
    }

    /// The same value for both sides.
    public init(both value: Value) {
        self.init(legacy: value, totem: value)
    }

    /// The value of `side`.
    public subscript(side: SideID) -> Value {
        _read {
            switch side {
            case .legacy: yield legacy
            case .totem: yield totem
            }
        }
        _modify {
            switch side {
            case .legacy: yield &legacy
            case .totem: yield &totem
            }
        }
    }
}

extension PerSide: Sendable where Value: Sendable {}
extension PerSide: Equatable where Value: Equatable {}
extension PerSide: Hashable where Value: Hashable {}
