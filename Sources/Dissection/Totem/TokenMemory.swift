import TotemWire

/// The token of a dialect that was read last, kept for the memory of its list. Most packets are tokens: to make and destroy one for each
/// takes as long as to read it. Who has the place of the token needs no reference to this, which would be counted for every packet.
final class TokenMemory<Dialect: TotemDialect> {
    let place = UnsafeMutablePointer<OrfToken<Dialect>>.allocate(capacity: 1)

    init() {
        place.initialize(to: OrfToken())
    }

    deinit {
        place.deinitialize(count: 1)
        place.deallocate()
    }
}

/// One for every dialect.
struct TokenMemories {
    let openais2005 = TokenMemory<OpenAIS2005>()
    let openais080 = TokenMemory<OpenAIS080>()
    let corosync1 = TokenMemory<Corosync1>()
    let corosync2 = TokenMemory<Corosync2>()
    let corosync3 = TokenMemory<Corosync3>()
}
