import TotemWire
import WireFormat

// Conversions of the six messages to another dialect. Each overwrites an earlier message, to reuse its arrays.

extension TotemHeader {
    /// Copies the fields of `source`, a header of another dialect.
    fileprivate mutating func assign(_ source: some TotemHeader) {
        type = source.type
        encapsulated = source.encapsulated
        setSender(source.sender ?? 0)
    }
}

extension OrfToken {
    mutating func assign<Mapping: DialectMapping>(
        _ source: OrfToken<Mapping.Source>,
        _ mapping: Mapping.Type,
        _ names: inout NameTable
    ) throws(TranslationError) where Mapping.Target == Dialect {
        header.assign(source.header)
        sequence = source.sequence
        tokenSequence = source.tokenSequence
        allReceivedUpTo = source.allReceivedUpTo
        allReceivedUpToAddress = source.allReceivedUpToAddress
        ring = try mapping.ring(source.ring, &names)
        backlog = source.backlog
        flowControlCount = source.flowControlCount
        retransmitFlag = source.retransmitFlag
        retransmitList.removeAll(keepingCapacity: true)
        for item in source.retransmitList {
            retransmitList.append(RetransmitItem(ring: try mapping.ring(item.ring, &names), sequence: item.sequence))
        }
    }
}

extension Mcast {
    mutating func assign<Mapping: DialectMapping>(
        _ source: Mcast<Mapping.Source>,
        _ mapping: Mapping.Type,
        _ names: inout NameTable
    ) throws(TranslationError) where Mapping.Target == Dialect {
        header.assign(source.header)
        systemFrom = try mapping.address(source.systemFrom, &names)
        sequence = source.sequence
        thisSequence = source.thisSequence
        ring = try mapping.ring(source.ring, &names)
        nodeID = source.nodeID
        guarantee = source.guarantee
    }
}

extension MergeDetect {
    mutating func assign<Mapping: DialectMapping>(
        _ source: MergeDetect<Mapping.Source>,
        _ mapping: Mapping.Type,
        _ names: inout NameTable
    ) throws(TranslationError) where Mapping.Target == Dialect {
        header.assign(source.header)
        systemFrom = try mapping.address(source.systemFrom, &names)
        ring = try mapping.ring(source.ring, &names)
    }
}

extension MemberJoin {
    mutating func assign<Mapping: DialectMapping>(
        _ source: MemberJoin<Mapping.Source>,
        _ mapping: Mapping.Type,
        _ names: inout NameTable
    ) throws(TranslationError) where Mapping.Target == Dialect {
        header.assign(source.header)
        let sender = try mapping.address(source.systemFrom, &names)
        mapping.learn(source.systemFrom, &names)
        systemFrom = source.isLeave ? sender.leaving : sender
        ringSequence = source.ringSequence
        processors.removeAll(keepingCapacity: true)
        for address in source.processors { processors.append(try mapping.address(address, &names)) }
        failed.removeAll(keepingCapacity: true)
        for address in source.failed { failed.append(try mapping.address(address, &names)) }
    }
}

extension CommitToken {
    mutating func assign<Mapping: DialectMapping>(
        _ source: CommitToken<Mapping.Source>,
        _ mapping: Mapping.Type,
        _ names: inout NameTable
    ) throws(TranslationError) where Mapping.Target == Dialect {
        header.assign(source.header)
        tokenSequence = source.tokenSequence
        ring = try mapping.ring(source.ring, &names)
        retransmitFlag = source.retransmitFlag
        memberIndex = source.memberIndex
        addresses.removeAll(keepingCapacity: true)
        // The order of the list is the token's route.
        for address in source.addresses { addresses.append(try mapping.address(address, &names)) }
        entries.removeAll(keepingCapacity: true)
        for entry in source.entries {
            var own = Entry()
            // An entry that is not filled in yet names no ring. Anywhere else, corosync 2 aborts on a ring without an
            // address.
            if entry.ring != Mapping.Source.Ring() { own.ring = try mapping.ring(entry.ring, &names) }
            own.allReceivedUpTo = entry.allReceivedUpTo
            own.highDelivered = entry.highDelivered
            own.receivedFlag = entry.receivedFlag
            entries.append(own)
        }
    }
}

extension HoldCancel {
    mutating func assign<Mapping: DialectMapping>(
        _ source: HoldCancel<Mapping.Source>,
        _ mapping: Mapping.Type,
        _ names: inout NameTable
    ) throws(TranslationError) where Mapping.Target == Dialect {
        header.assign(source.header)
        ring = try mapping.ring(source.ring, &names)
    }
}
