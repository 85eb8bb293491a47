extension FieldDescriptions {
    /// Greetings between relays.
    static let relay = [
        "relay.magic": "the letters RB",
        "relay.version": "always 1",
        "relay.progress": "how far the sender sees the upgrade",
        "relay.node": "node id of the sender",
        "relay.fingerprint": "a hash of the sender's nodelist; all relays must have the same",
        "relay.old_form": "the packet format of the old nodes",
        "relay.path": "the port to which it was sent",
        "relay.heard": "the paths on which the sender hears the receiver, one bit each",
        "relay.round": "how often the upgrade has been reopened",
        "relay.phase": "whether the upgrade has been committed",
        "relay.flags": "whether the completion is on the sender's disk, the sender is stopping, or this is an answer",
        "relay.incarnation": "a random number for each relay process",
        "relay.time": "the sender's monotonic clock, in nanoseconds",
        "relay.echo_incarnation": "the latest incarnation that the sender has from the receiver",
        "relay.echo_time": "the latest time that the sender has from the receiver",
        "relay.trailing": "fields of a later version, or a digest that no key was given for",
    ]
}
