extension FieldDescriptions {
    /// Heartbeats between a bridge and its standby.
    static let standby = [
        "standby.header": "the header of corosync 2.3's envelope",
        "standby.text": "the sender's state, in JSON",
        "standby.digest": "HMAC-SHA256 with the pair's key; not checked",
    ]
}
