extension FieldDescriptions {
    /// Messages between the daemons of Pacemaker.
    static let pacemaker = [
        "pacemaker.header.id": "always 0",
        "pacemaker.header.pad1": "not set by senders",
        "pacemaker.header.size": "bytes of Pacemaker's message with this header",
        "pacemaker.header.pad2": "not set by senders",
        "pacemaker.header.error": "always 1, for success",
        "pacemaker.header.pad3": "not set by senders",
        "pacemaker.id": "the sender's number of the message",
        "pacemaker.is_compressed": "whether the XML is compressed with bzip2",
        "pacemaker.host.id": "node id of whom it is for; 0 for all",
        "pacemaker.host.uname": "name of the node that it is for; empty for all",
        "pacemaker.sender.id": "node id of the sender; 0 where only its name is told",
        "pacemaker.sender.uname": "name of the sender's node",
        "pacemaker.host.local": "not used",
        "pacemaker.sender.local": "not used",
        "pacemaker.host.type": "which daemon it is for, by a number of the sender's version",
        "pacemaker.sender.type": "which daemon says it, by a number of the sender's version",
        "pacemaker.host.size": "bytes of the name; 0 for all",
        "pacemaker.sender.size": "bytes of the name",
        "pacemaker.size": "bytes of the XML with its NUL",
        "pacemaker.compressed_size": "bytes of the XML as it is sent, when it is compressed",
        "pacemaker.xml": "what is said",
        "pacemaker.compressed": "what is said, compressed",
    ]
}
