import TotemWire

/// The messages of a dialect that were read last, kept for the memory of their lists: to make and destroy one for each packet takes as long as
/// to read it.
struct LastMessages<Dialect: TotemDialect> {
    var token = OrfToken<Dialect>()
    var join = MemberJoin<Dialect>()
    var commitToken = CommitToken<Dialect>()
}

/// Who has the place of the messages needs no reference to this, which would be counted for every packet.
final class MessageMemory<Dialect: TotemDialect> {
    let place = UnsafeMutablePointer<LastMessages<Dialect>>.allocate(capacity: 1)

    init() {
        place.initialize(to: LastMessages())
    }

    deinit {
        place.deinitialize(count: 1)
        place.deallocate()
    }
}

/// One for every dialect.
struct MessageMemories {
    let openais2005 = MessageMemory<OpenAIS2005>()
    let openais080 = MessageMemory<OpenAIS080>()
    let corosync1 = MessageMemory<Corosync1>()
    let corosync2 = MessageMemory<Corosync2>()
    let corosync3 = MessageMemory<Corosync3>()
}
