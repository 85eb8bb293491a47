import WireFormat

/// The messages above totempg: those of the services, of synchronisation, and of cman.
public enum ServiceMessageKind: Sendable, Hashable {
    case syncBarrier
    case syncServiceBuild
    case syncv2Barrier
    case syncv2ServiceBuild
    case syncv2MembershipDetermine
    case ykdState
    case ykdAttempt
    case cpgProcessJoin
    case cpgProcessLeave
    case cpgJoinList
    case cpgMulticast
    case cpgDownListOld
    case cpgDownList
    case cpgPartialMulticast
    case voteQuorumNodeInfo
    case voteQuorumReconfigure
    /// Of corosync 1.
    case voteQuorumKillNode
    case voteQuorumQdeviceRegistration
    case voteQuorumQdeviceReconfigure
    case voteQuorumQdeviceExtraInfo
    case cfgRingReenable
    case cfgKillNode
    case cfgShutdown
    /// Of corosync 1.
    case cfgCryptoSet
    case cfgReload
    case cfgCryptoReconfig
    case cmapMulticast
    case ploadStart
    case ploadMulticast
    case clmNodeJoin
    case evsMulticast
    case evt(EVTFunction)
    case ckpt(CKPTFunction)
    case opaque(OpaqueFunction)
    case cman(CmanOnTotemKind)
}

// Properties from the message table.
extension ServiceMessageKind {
    private var rows: [ServiceMessageRow] { ServiceMessageIndex.standard.rows(of: self) }

    /// Its name in listings: the protocol, and the message's own name in lower case.
    public var name: StaticString { rows.first?.name ?? "" }

    /// The prefix of the names of its fields.
    public var protocolName: StaticString { rows.first?.protocolName ?? ServiceGroup.services.protocolName }

    /// The service of group `a` that it belongs to; nil for the messages of other groups.
    public var service: ClusterService? { rows.first?.place.service }

    /// The generations that have it.
    public var generations: ClosedRange<TotemGeneration> {
        guard let first = rows.first, let last = rows.last else { return .totem2005 ... .corosync3 }
        return first.generations.lowerBound...last.generations.upperBound
    }

    /// All kinds of messages that `generation` has.
    public static func all(of generation: TotemGeneration) -> [ServiceMessageKind] {
        ServiceMessageIndex.standard.rows.filter { $0.generations.contains(generation) }.map(\.kind)
    }

    /// The kind of a message of Totem group `group` that starts with `header`; nil when the header's generation has no
    /// such message, or when messages of the group have no such header.
    public init?(_ header: ServiceHeader, in group: ServiceGroup) {
        let index = ServiceMessageIndex.standard
        guard let row = index.row(of: header, in: group) else { return nil }
        self = index.rows[row].kind
    }

    /// The newest message of function `number` of `service`, which the table has.
    fileprivate init(_ service: ClusterService, _ function: some RawRepresentable<UInt16>) {
        guard let kind = ServiceMessageIndex.standard.kind(of: service, function.rawValue) else {
            preconditionFailure("no row for function \(function.rawValue) of \(service.name)")
        }
        self = kind
    }
}

extension CPGFunction {
    public var kind: ServiceMessageKind { ServiceMessageKind(.cpg, self) }
}

extension VoteQuorumFunction {
    public var kind: ServiceMessageKind { ServiceMessageKind(.votequorum, self) }
}

extension CFGFunction {
    public var kind: ServiceMessageKind { ServiceMessageKind(.cfg, self) }
}

extension CMAPFunction {
    public var kind: ServiceMessageKind { ServiceMessageKind(.cmap, self) }
}

extension PloadFunction {
    public var kind: ServiceMessageKind { ServiceMessageKind(.pload, self) }
}
