import WireFormat

/// What the table says of a message above totempg, besides its layout.
public struct ServiceMessageRow: Sendable {
    /// Its name in listings: the protocol, and the message's own name in lower case.
    public let name: StaticString
    /// By what it is known on the wire.
    public let place: ServiceMessagePlace
    /// The generations that have it.
    public let generations: ClosedRange<TotemGeneration>
    /// What is said of it on one line, behind its name.
    public let summary: [ServiceSummaryPart]
    /// What its fields mean, by name without the protocol, where that is not said of the fields of all messages.
    public let fields: [(name: StaticString, meaning: StaticString)]
    /// The case of `ServiceMessageKind` that it has; nil for a message that the table alone knows.
    public let kind: ServiceMessageKind?

    /// A row of the table.
    public init(
        _ name: StaticString,
        _ place: ServiceMessagePlace,
        _ generations: ClosedRange<TotemGeneration>,
        summary: [ServiceSummaryPart] = [],
        fields: [(name: StaticString, meaning: StaticString)] = [],
        kind: ServiceMessageKind? = nil
    ) {
        self.name = name
        self.place = place
        self.generations = generations
        self.summary = summary
        self.fields = fields
        self.kind = kind
    }

    /// The prefix of the names of its fields.
    public var protocolName: StaticString { place.service?.name ?? place.group.protocolName }

    /// Whether rings in which openais 0.80 and corosync 1 are mixed have it: they look like openais 0.80, which lacks what corosync 1 adds.
    /// Services that are not taken apart give their numbers anew in each generation, so that theirs cannot be told there.
    var isInMixedRings: Bool {
        if case .opaque = kind { return false }
        return generations.contains(.corosync1)
    }
}

/// Where a message above totempg has its number.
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
    public static func service(_ service: ClusterService, _ function: some RawRepresentable<UInt16>) -> ServiceMessagePlace {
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

    /// A message of group `ykd`. Both have the same id; what they are, their length tells (docs/protocol/totem-sync.md#ykd).
    public static func ykd(hasState: Bool) -> ServiceMessagePlace {
        ServiceMessagePlace(group: .ykd, service: nil, number: hasState ? 1 : 0)
    }

    /// A command of cman on Totem; nil is a program's message.
    public static func cman(_ command: UInt8?) -> ServiceMessagePlace {
        ServiceMessagePlace(group: .cman, service: nil, number: UInt16(command ?? 0))
    }
}

/// A part of the line that is said of a message. It is left out when the message has no such field, or was cut in front of it.
public enum ServiceSummaryPart: Sendable {
    /// This very text.
    case constant(StaticString)
    /// A text, and the node id of the sender.
    case sender(StaticString)
    /// A text, and a field as a number.
    case number(StaticString, StaticString)
    /// A text, and what the number in a field means.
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
    /// The prefix of the names of the fields of its messages; those of the services have their service's name where that is known.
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
