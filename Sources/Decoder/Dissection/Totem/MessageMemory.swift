import TotemWire

/// The most recent messages of a dialect, kept to reuse the memory of their lists. Creating and destroying a message
/// for each packet takes as long as reading it.
struct LastMessages<Dialect: TotemDialect> {
    var token = OrfToken<Dialect>()
    var join = MemberJoin<Dialect>()
    var commitToken = CommitToken<Dialect>()
}

/// Callers use the raw pointer, which avoids retaining this object for every packet.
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
