import WireFormat

/// The description of a message above totempg, apart from its layout.
public struct ServiceMessageRow: Sendable {
    /// Its name in listings: the protocol, and the message's own name in lower case.
    public let name: StaticString
    /// How it is identified on the wire.
    public let place: ServiceMessagePlace
    /// The generations that have it.
    public let generations: ClosedRange<TotemGeneration>
    /// The one-line summary that follows its name.
    public let summary: [ServiceSummaryPart]
    public let kind: ServiceMessageKind

    public init(
        _ name: StaticString,
        _ place: ServiceMessagePlace,
        _ generations: ClosedRange<TotemGeneration>,
        summary: [ServiceSummaryPart] = [],
        kind: ServiceMessageKind
    ) {
        self.name = name
        self.place = place
        self.generations = generations
        self.summary = summary
        self.kind = kind
    }

    /// The prefix of the names of its fields.
    public var protocolName: StaticString { place.service?.name ?? place.group.protocolName }

    /// Whether the message can occur in a ring that mixes openais 0.80 and corosync 1. Such a ring looks like openais
    /// 0.80, which lacks corosync 1's additions. Opaque services renumber their functions in each generation, so their
    /// messages cannot be identified there.
    var isInMixedRings: Bool {
        if case .opaque = kind { return false }
        return generations.contains(.corosync1)
    }
}

/// The group, service and number that identify a message above totempg.
public struct ServiceMessagePlace: Sendable, Hashable {
    /// Totem's group.
    public let group: ServiceGroup
    /// The service in group `a`; nil in other groups.
    public let service: ClusterService?
    /// Its number there.
    public let number: UInt16

    /// Function `number` of `service` in group `a`.
    public static func service(_ service: ClusterService, _ number: UInt16) -> ServiceMessagePlace {
        ServiceMessagePlace(group: .services, service: service, number: number)
    }

    /// A function of `service` in group `a`.
    public static func service(_ service: ClusterService, _ function: some RawRepresentable<UInt16>)
        -> ServiceMessagePlace
    {
        .service(service, function.rawValue)
    }

    /// Message `number` of group `sync`.
    public static func synchronisation(_ number: UInt16) -> ServiceMessagePlace {
        ServiceMessagePlace(group: .synchronisation, service: nil, number: number)
    }

    /// Message `number` of group `syncv2`.
    public static func syncv2(_ number: UInt16) -> ServiceMessagePlace {
        ServiceMessagePlace(group: .syncv2, service: nil, number: number)
    }

    /// A message of group `ykd`. Both messages have the same id, and differ in length
    /// (docs/protocol/totem-sync.md#ykd).
    public static func ykd(hasState: Bool) -> ServiceMessagePlace {
        ServiceMessagePlace(group: .ykd, service: nil, number: hasState ? 1 : 0)
    }

    /// A command of cman on Totem; nil is an application message.
    public static func cman(_ command: UInt8?) -> ServiceMessagePlace {
        ServiceMessagePlace(group: .cman, service: nil, number: UInt16(command ?? 0))
    }
}

/// A part of a message's summary. It is omitted if the message lacks the field, or was truncated before it.
public enum ServiceSummaryPart: Sendable {
    /// Literal text.
    case constant(StaticString)
    /// A text, and the node id of the sender.
    case sender(StaticString)
    /// A text, and a field as a number.
    case number(StaticString, StaticString)
    /// A text, and the label of a field's value.
    case label(StaticString, StaticString)
    /// A text, and the flags that are set in a field; nothing when none is.
    case flags(StaticString, StaticString)
    /// A text, and a field as text up to the first NUL.
    case text(StaticString, StaticString)
    /// A text, and how many bytes a field has.
    case size(StaticString, StaticString)
    /// A text, and the numbers of the bits that are set in a field.
    case bits(StaticString, StaticString)
    /// A text, and the numbers of a list.
    case list(StaticString, StaticString)
    /// One text when a field is zero, and another when it is not.
    case choice(StaticString, zero: StaticString, other: StaticString)
    /// From which node to which; 0 is all.
    case route(from: StaticString, to: StaticString)
}

extension ServiceGroup {
    /// The prefix of the names of the fields of its messages; those of the services have their service's name where
    /// that is known.
    public var protocolName: StaticString {
        switch self {
        case .services: "service"
        case .synchronisation: "sync"
        case .syncv2: "syncv2"
        case .ykd: "ykd"
        case .cman: "cman"
        }
    }
}
